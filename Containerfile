# SPDX-License-Identifier: LGPL-2.1-or-later
# An image of headwayd for a server. docs/server.md shows how to use it.
# Both images must be of the same release of Debian, because headwayd uses the libraries of the second one.
ARG BUILD_BASE=docker.io/library/gcc:16-trixie
ARG BASE=docker.io/library/debian:13-slim

FROM $BUILD_BASE AS build
RUN apt-get update && apt-get install -y --no-install-recommends \
        binutils gettext libc6-dev libdeflate-dev libglib2.0-dev libgnutls28-dev libjson-glib-dev libpq-dev \
        libsoup-3.0-dev libsqlite3-dev libzstd-dev meson pkg-config
COPY . /source
# Without dpkg-dev, Meson would choose lib64, where Debian does not look for libraries.
RUN meson setup /build /source --prefix=/usr --libdir=lib --libexecdir=bin --buildtype=release --strip \
        -Ddocs=disabled -Dintrospection=disabled -Dsystemd=disabled -Dtests=false \
    && meson install -C /build --destdir=/staged \
    && rm -r /staged/usr/include

FROM $BASE
COPY --from=build /staged/usr /usr
# libsoup indirectly depends on some session bus, and the default choice would bring systemd along.
RUN apt-get update && apt-get install -y --no-install-recommends \
        ca-certificates dbus-x11 libdeflate0 libjson-glib-1.0-0 libpq5 libsoup-3.0-0 libsqlite3-0 libzstd1 \
        tzdata tzdata-legacy \
    && apt-get clean && rm -r /var/lib/apt/lists/* \
    && useradd --uid 1000 --home-dir /var/lib/headway --no-create-home headway \
    && install -d -o headway -g headway -m 700 /var/lib/headway /run/headway \
    && mkdir /etc/headway \
    && printf '%s\n' '[headway]' 'http-addresses = plain://0.0.0.0:8787' \
        'http-host-names = localhost, 127.0.0.1, headway' > /etc/headway/headway.conf

USER 1000:1000
ENV HEADWAY_ADDRESS=http+unix:/run/headway/http.sock LANG=C.UTF-8
VOLUME /var/lib/headway
EXPOSE 8787
HEALTHCHECK --start-period=30s CMD ["headway", "buses"]
CMD ["headwayd", "--no-dbus", "--config=/etc/headway/headway.conf", "--state-dir=/var/lib/headway", "--runtime-dir=/run/headway"]
