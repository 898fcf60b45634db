/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Prints the new weather events of the bus "news" through proxies from qdbusxml2cpp, and resumes
 * after a restart of headwayd. Set XML to the folder with the interfaces, such as
 * /usr/local/share/dbus-1/interfaces, and INCLUDE to the one with headway-qt.hpp, such as
 * /usr/local/include/headway-1. In the source tree, both are data. Build it in bash with:
 *
 *   PATH=$(qmake6 -query QT_HOST_BINS):$(qmake6 -query QT_HOST_LIBEXECS):$PATH
 *   for name in Manager Bus Subscription; do
 *     qdbusxml2cpp -i headway-qt.hpp -N -c $name -p $name "$XML/org.headway.Headway1.$name.xml"
 *     moc $name.h >> $name.cpp
 *   done
 *   c++ -std=c++17 -fPIC -I"$INCLUDE" -o qt-dbus qt-dbus.cpp {Manager,Bus,Subscription}.cpp \
 *     $(pkg-config --cflags --libs Qt6DBus)
 */
#include "Bus.h"
#include "Manager.h"
#include "Subscription.h"

#include <QtCore>
#include <QtDBus>
#include <iostream>

constexpr auto Name = "org.headway.Headway1";
constexpr uint Window = 64;
constexpr int AckBytes = 128 * 1024;
constexpr int AckDelayMs = 200;

class Reader : public QObject
{
public:
    Reader()
    {
        ackTimer.setSingleShot(true);
        ackTimer.callOnTimeout(this, &Reader::acknowledge);
        subscribe();
    }

private:
    void subscribe()
    {
        auto session = QDBusConnection::sessionBus();
        QDBusReply<QDBusObjectPath> bus =
            Manager(Name, "/org/headway/Headway1", session).GetBus("news");
        if (!bus.isValid())
            return retry(bus.error().message());
        // A subscription belongs to one process, so use the unique name of that process.
        QDBusReply<QString> owner = session.interface()->serviceOwner(Name);
        if (!owner.isValid())
            return retry(owner.error().message());

        QVariantMap info;
        QDBusReply<QDBusObjectPath> path =
            Bus(owner, bus.value().path(), session).Subscribe({"weather.*"}, position, info);
        if (!path.isValid())
            return retry(path.error().message());
        epoch = info["epoch"].toString();
        if (position.isEmpty())
            position = {{"last-event-id", info["last-id"]}, {"epoch", epoch}};

        handled = acknowledged = bytes = 0;
        subscription = new Subscription(owner, path.value().path(), session, this);
        connect(subscription, &Subscription::Event, this, &Reader::handle);
        auto watcher = new QDBusServiceWatcher(
            owner, session, QDBusServiceWatcher::WatchForUnregistration, subscription);
        connect(watcher, &QDBusServiceWatcher::serviceUnregistered, this,
                [this] { retry("headwayd has exited"); });
        retryIfFails(subscription->StartSignals(Window));
    }

    void handle(qulonglong sequence, const HeadwayEvent &event)
    {
        const QString notice = event.id == 0 ? event.type : QString();
        const std::string data = event.data.toStdString();
        if (event.id == 0)
            std::cerr << notice.toStdString() << ' ' << data << std::endl;
        else
            std::cout << event.id << ' ' << event.topic.toStdString() << ' ' << data << std::endl;

        // Only a gap can move the position back, because a new epoch may have lower ids.
        const qulonglong id = event.extra.value("resume-id", event.id).toULongLong();
        if (id > position["last-event-id"].toULongLong() || notice == "gap")
            position = {{"last-event-id", id}, {"epoch", epoch}};

        if (notice == "closed") {
            const QString reason = QJsonDocument::fromJson(data.c_str())["reason"].toString();
            if (reason == "bus" || reason == "access")
                return QCoreApplication::exit(reason == "bus" ? EXIT_SUCCESS : EXIT_FAILURE);
            return retry("the subscription has ended");
        }

        handled = sequence;
        bytes += data.size();
        if (handled - acknowledged >= Window / 2 || bytes >= AckBytes)
            acknowledge();
        else if (!ackTimer.isActive())
            ackTimer.start(AckDelayMs);
    }

    void acknowledge()
    {
        // An error can be the only sign that the subscription has ended behind a full window.
        retryIfFails(subscription->Acknowledge(handled));
        acknowledged = handled;
        bytes = 0;
        ackTimer.stop();
    }

    void retryIfFails(const QDBusPendingCall &call)
    {
        auto watcher = new QDBusPendingCallWatcher(call, subscription);
        connect(watcher, &QDBusPendingCallWatcher::finished, this, [this, watcher] {
            watcher->deleteLater();
            if (watcher->isError())
                retry(watcher->error().message());
        });
    }

    void retry(const QString &message)
    {
        std::cerr << message.toStdString() << std::endl;
        if (subscription != nullptr) {
            // Signals and replies that are already queued must not cause a second retry.
            subscription->blockSignals(true);
            for (QObject *watcher : subscription->children())
                watcher->blockSignals(true);
            subscription->Close();
            subscription->deleteLater();
            subscription = nullptr;
        }
        ackTimer.stop();
        QTimer::singleShot(1000, this, &Reader::subscribe);
    }

    QVariantMap position; // the options with which Subscribe resumes
    Subscription *subscription = nullptr;
    QString epoch; // that of the subscription, which the position may not have reached
    qulonglong handled = 0, acknowledged = 0, bytes = 0;
    QTimer ackTimer;
};

int main(int argc, char **argv)
{
    QCoreApplication application(argc, argv);
    headwayRegisterTypes();
    Reader reader;
    return application.exec();
}
