/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/blocked.h"

static void
count (gpointer data, HwLedger *sums)
{
  const HwStreamPool *pool = data;

  for (const GList *at = pool->blocked.head; at != NULL; at = at->next)
    {
      const HwStreamWriter *writer = at->data;

      hw_ledger_add (sums, writer->account, (gssize) hw_stream_outbox_measure (&writer->outbox, 0));
    }
}

/* Ends one blocked stream of @account, and returns the bytes that this frees. It prefers a stream
 * that has most of its bytes in frames that are not begun, because the reader can then still get
 * the rest of a partly written frame. Only if there is none does it end the stream that has been
 * blocked longest, in the middle of a frame. */
static guint64
end (gpointer data, guint32 account, gint64 until_us)
{
  const HwStreamPool *pool = data;
  HwStreamWriter *oldest = NULL;
  gsize bytes;

  for (const GList *at = pool->blocked.head; at != NULL; at = at->next)
    {
      HwStreamWriter *writer = at->data;

      if (writer->blocked_us > until_us)
        break;
      if (writer->account != account)
        continue;
      oldest = oldest != NULL ? oldest : writer;
      bytes = hw_stream_outbox_measure (&writer->outbox, writer->outbox.offset > 0 ? 1 : 0);
      if (2 * bytes > hw_stream_outbox_measure (&writer->outbox, 0))
        {
          hw_stream_writer_shed (writer, TRUE);
          return bytes;
        }
    }
  if (oldest == NULL)
    return 0;
  bytes = hw_stream_outbox_measure (&oldest->outbox, 0);
  hw_stream_writer_shed (oldest, FALSE);
  return bytes;
}

const HwBlockedStreams hw_stream_pool_blocked = { count, end };
