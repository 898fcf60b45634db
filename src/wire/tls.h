/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include <gio/gio.h>
#include <sys/uio.h>

G_BEGIN_DECLS

/* The server side of TLS on a non-blocking socket, with GnuTLS instead of GIO (decision 191). */

/* A certificate chain with its key. Each TLS session holds a reference to its identity, so a reload
 * of the certificate affects only new connections. */
typedef struct _HwTlsIdentity HwTlsIdentity;

/* Reads two PEM files with blocking I/O. Both paths may name the same file.
 * Returns: (transfer full) (nullable): NULL with an error that names the file and its setting,
 * tls-certificate or tls-key. */
HwTlsIdentity *hw_tls_identity_load (const char *certificate_path,
                                     const char *key_path,
                                     GError **error);
HwTlsIdentity *hw_tls_identity_ref (HwTlsIdentity *self);
void hw_tls_identity_unref (HwTlsIdentity *self);

/* Returns: (transfer full): the subject, host name and period of validity of the certificate, for
 * the journal. */
char *hw_tls_identity_describe (const HwTlsIdentity *self);
/* Returns: seconds since 1970. */
gint64 hw_tls_identity_get_expiry (const HwTlsIdentity *self);
/* Returns: (static) (nullable): why clients would refuse the certificate now, such as "has
 * expired". */
const char *hw_tls_identity_find_fault (const HwTlsIdentity *self);

/* Whether the certificate is for the host name or IP address @host. */
gboolean hw_tls_identity_covers (const HwTlsIdentity *self, const char *host);

/* The TLS session of one connection. */
typedef struct _HwTls HwTls;

/* @fd: borrowed, outlives the session. Returns: (nullable): NULL if GnuTLS fails. */
HwTls *hw_tls_new (HwTlsIdentity *identity, int fd);
void hw_tls_free (HwTls *self);

/* The most bytes of data in one TLS record. */
#define HW_TLS_RECORD_BYTES 16384

/* Like recv(), but performs the handshake first. If @size is at least HW_TLS_RECORD_BYTES, no data
 * is left in the session, where poll() would not see it. During the handshake, EAGAIN does not tell
 * whether the socket has to become readable or writable. */
gssize hw_tls_recv (HwTls *self, void *bytes, gsize size);
/* Like writev(). The next call has to start with the bytes that this one did not report as written,
 * because some of them may be encrypted already. */
gssize hw_tls_send (HwTls *self, const struct iovec *pieces, gsize n_pieces);
/* Tells the peer that nothing follows, if the socket has room for that. */
void hw_tls_shut (HwTls *self);

G_DEFINE_AUTOPTR_CLEANUP_FUNC (HwTlsIdentity, hw_tls_identity_unref)

G_END_DECLS
