// SPDX-License-Identifier: LGPL-2.1-or-later
// The types that the D-Bus interfaces of Headway name for qdbusxml2cpp, in Qt 5 and Qt 6. Pass this
// file to it with -i, and call headwayRegisterTypes() before you create a proxy or an adaptor.
// It needs C++17, but neither libheadway nor GLib. Do not use it in a program that includes
// headway.h, which has other types of the same names. Times count from 1970-01-01 UTC.
#pragma once

#include <QDBusArgument>
#include <QDBusMetaType>
#include <QList>
#include <QMap>
#include <QString>
#include <QVariantMap>

// (tsssxsa{sv})
struct HeadwayEvent {
    qulonglong id = 0; // 0 for a notice, and for an event that is not published yet
    QString topic;
    QString type;
    QString principal;
    qlonglong timestampUs = 0;
    QString data; // JSON text
    QVariantMap extra;
};

// (ssa{sv}), for Bus.PublishMany
struct HeadwayPublication {
    QString topic;
    QString data; // JSON text
    QVariantMap options;
};

// (ts(tsssxsa{sv})), from Bus.ListScheduled
struct HeadwayScheduledEvent {
    qulonglong atMs = 0;
    QString key;
    HeadwayEvent event;
};

// (ts(tsssxsa{sv})stt), from Bus.FindScheduled
struct HeadwayFoundScheduledEvent {
    qulonglong atMs = 0;
    QString key;
    HeadwayEvent event;
    QString refusal; // empty for an event that is waiting
    qulonglong refusedAtMs = 0;
    qulonglong periodMs = 0; // 0 if it does not recur
};

// (su(tsssxsa{sv})), from Group.Take
struct HeadwayJob {
    QString receipt;
    uint attempt = 0;
    HeadwayEvent event;
};

// (usx(tsssxsa{sv})), from Group.ListFailed
struct HeadwayFailedJob {
    uint attempts = 0;
    QString reason;
    qlonglong failedAtUs = 0;
    HeadwayEvent event;
};

// (sa{ss}d), from Manager.ListMetrics
struct HeadwayMetric {
    QString name;
    QMap<QString, QString> labels;
    double value = 0;
};

// (sssx), from Manager.ListTokens
struct HeadwayToken {
    QString name;
    QString permissions;
    QString owner;
    qlonglong expiresAtUs = 0; // 0 for never
};

// (suttt), from Subscription.ListPrincipals
struct HeadwayPrincipal {
    QString name;
    uint queued = 0;
    qulonglong queuedBytes = 0;
    qulonglong lost = 0;
    qulonglong oldestId = 0;
};

namespace HeadwayPrivate {

template <typename... Members>
QDBusArgument &write(QDBusArgument &argument, const Members &...members)
{
    argument.beginStructure();
    (argument << ... << members);
    argument.endStructure();
    return argument;
}

template <typename... Members>
const QDBusArgument &read(const QDBusArgument &argument, Members &...members)
{
    argument.beginStructure();
    (argument >> ... >> members);
    argument.endStructure();
    return argument;
}

// Qt looks up the arguments of signals and adaptors by the name in their declaration, so the alias
// of the list must be registered too.
template <typename Type>
void registerWithList(const char *listName)
{
    qDBusRegisterMetaType<Type>();
    qDBusRegisterMetaType<QList<Type>>();
    qRegisterMetaType<QList<Type>>(listName);
}

} // namespace HeadwayPrivate

// Declares the list of a type, and marshals the given members of its value v.
#define HEADWAY_STRUCT(Type, List, ...)                                            \
    using List = QList<Type>;                                                      \
    inline QDBusArgument &operator<<(QDBusArgument &argument, const Type &v)       \
    {                                                                              \
        return HeadwayPrivate::write(argument, __VA_ARGS__);                       \
    }                                                                              \
    inline const QDBusArgument &operator>>(const QDBusArgument &argument, Type &v) \
    {                                                                              \
        return HeadwayPrivate::read(argument, __VA_ARGS__);                        \
    }                                                                              \
    Q_DECLARE_METATYPE(Type)

HEADWAY_STRUCT(HeadwayEvent, HeadwayEvents,
               v.id, v.topic, v.type, v.principal, v.timestampUs, v.data, v.extra)
HEADWAY_STRUCT(HeadwayPublication, HeadwayPublications, v.topic, v.data, v.options)
HEADWAY_STRUCT(HeadwayScheduledEvent, HeadwayScheduledEvents, v.atMs, v.key, v.event)
HEADWAY_STRUCT(HeadwayFoundScheduledEvent, HeadwayFoundScheduledEvents,
               v.atMs, v.key, v.event, v.refusal, v.refusedAtMs, v.periodMs)
HEADWAY_STRUCT(HeadwayJob, HeadwayJobs, v.receipt, v.attempt, v.event)
HEADWAY_STRUCT(HeadwayFailedJob, HeadwayFailedJobs, v.attempts, v.reason, v.failedAtUs, v.event)
HEADWAY_STRUCT(HeadwayMetric, HeadwayMetrics, v.name, v.labels, v.value)
HEADWAY_STRUCT(HeadwayToken, HeadwayTokens, v.name, v.permissions, v.owner, v.expiresAtUs)
HEADWAY_STRUCT(HeadwayPrincipal, HeadwayPrincipals,
               v.name, v.queued, v.queuedBytes, v.lost, v.oldestId)

#undef HEADWAY_STRUCT

inline void headwayRegisterTypes()
{
    using HeadwayPrivate::registerWithList;

    qDBusRegisterMetaType<QList<QVariantMap>>();
    registerWithList<HeadwayEvent>("HeadwayEvents");
    registerWithList<HeadwayPublication>("HeadwayPublications");
    registerWithList<HeadwayScheduledEvent>("HeadwayScheduledEvents");
    registerWithList<HeadwayFoundScheduledEvent>("HeadwayFoundScheduledEvents");
    registerWithList<HeadwayJob>("HeadwayJobs");
    registerWithList<HeadwayFailedJob>("HeadwayFailedJobs");
    registerWithList<HeadwayMetric>("HeadwayMetrics");
    registerWithList<HeadwayToken>("HeadwayTokens");
    registerWithList<HeadwayPrincipal>("HeadwayPrincipals");
}
