# SPDX-License-Identifier: LGPL-2.1-or-later
# "meson compile -C build headway-pot headway-update-po" brings the catalogues up to date.
# With line numbers, one new message would change most entries of every catalogue.
i18n.gettext('headway', preset: 'glib', args: ['--copyright-holder=the Headway authors', '--add-location=file'])
