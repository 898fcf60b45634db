/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "wire/outbox.h"

#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>

/* Copying a larger outbox would cost more than it saves. */
#define JOINT_BYTES_MAX (64 * 1024)

/* A Unix socket takes a write of at most this size as a whole, or not at all. Without chunks a
 * reader cannot tell half a frame from the end. So the frames come in groups that are never cut. A
 * larger frame is a group of its own. */
#define GROUP_BYTES_MAX (32 * 1024)

#define SEND_FLAGS (MSG_NOSIGNAL | MSG_DONTWAIT)

void
hw_stream_outbox_clear (HwStreamOutbox *self)
{
  for (guint i = 0; i < self->count; i++)
    hw_frame_unref (self->frames[i]);
  self->count = 0;
  self->bytes = 0;
  self->offset = 0;
}

gsize
hw_stream_outbox_measure (const HwStreamOutbox *self, guint first)
{
  gsize sum = 0;

  for (guint i = first; i < self->count; i++)
    {
      const HwFrame *frame = self->frames[i], *rest = frame->rest;
      gsize bytes = sizeof *frame + frame->length;

      if (rest != NULL)
        bytes = bytes - frame->rest_length + rest->length / rest->ref;
      sum += bytes / frame->ref + 1;
    }
  return sum;
}

void
hw_stream_outbox_keep_begun (HwStreamOutbox *self)
{
  g_return_if_fail (self->count > 0 && self->offset > 0);

  for (guint i = 1; i < self->count; i++)
    hw_frame_unref (self->frames[i]);
  self->count = 1;
  self->bytes = self->frames[0]->length;
}

void
hw_stream_joint_forget (HwStreamJoint *self)
{
  for (guint i = 0; i < self->count; i++)
    hw_frame_unref (self->frames[i]);
  self->count = 0;
  if (self->bytes != NULL)
    g_byte_array_set_size (self->bytes, 0);
}

void
hw_stream_joint_clear (HwStreamJoint *self)
{
  hw_stream_joint_forget (self);
  g_clear_pointer (&self->bytes, g_byte_array_unref);
}

/* NULL, unless the same outbox came last time too. */
static const GByteArray *
joint_get (HwStreamJoint *self, const HwStreamOutbox *outbox, HwStreamFormat format)
{
  gsize size = outbox->count * sizeof outbox->frames[0];

  if (outbox->bytes > JOINT_BYTES_MAX || outbox->offset > 0)
    return NULL;

  if (self->count != outbox->count || self->format != format ||
      memcmp (self->frames, outbox->frames, size) != 0)
    {
      hw_stream_joint_forget (self);
      memcpy (self->frames, outbox->frames, size);
      self->count = outbox->count;
      self->format = format;
      for (guint i = 0; i < self->count; i++)
        hw_frame_ref (self->frames[i]);
      return NULL;
    }

  if (self->bytes == NULL)
    self->bytes = g_byte_array_new ();
  if (self->bytes->len > 0)
    return self->bytes;
  for (guint i = 0; i < self->count; i++)
    {
      struct iovec pieces[HW_FRAME_PIECES];
      guint n = hw_frame_get_pieces (self->frames[i], format, pieces);

      for (guint j = 0; j < n; j++)
        g_byte_array_append (self->bytes, pieces[j].iov_base, (guint) pieces[j].iov_len);
    }
  return self->bytes;
}

/* Frames of the next write. */
static guint
get_group (const HwStreamOutbox *self, HwStreamFormat format)
{
  gsize bytes;
  guint n;

  /* `bytes` includes the chunks, so no format has more. */
  if (hw_stream_format_is_chunked (format) || self->bytes <= GROUP_BYTES_MAX)
    return self->count;

  bytes = hw_frame_get_length (self->frames[0], format) - self->offset;
  for (n = 1; n < self->count; n++)
    {
      bytes += hw_frame_get_length (self->frames[n], format);
      if (bytes > GROUP_BYTES_MAX)
        break;
    }
  return n;
}

static gssize
send_pieces (const HwStreamOutbox *self, guint n, int fd, HwStreamFormat format, gsize *offered)
{
  struct iovec pieces[HW_STREAM_OUTBOX_FRAMES * HW_FRAME_PIECES];
  struct msghdr message = { .msg_iov = pieces };
  gsize offset = self->offset;

  for (guint i = 0; i < n; i++)
    message.msg_iovlen +=
      hw_frame_get_pieces (self->frames[i], format, pieces + message.msg_iovlen);
  /* The written part ends within the first frame. */
  while (offset >= message.msg_iov->iov_len)
    {
      offset -= message.msg_iov->iov_len;
      message.msg_iov++;
      message.msg_iovlen--;
    }
  message.msg_iov->iov_base = (char *) message.msg_iov->iov_base + offset;
  message.msg_iov->iov_len -= offset;
  *offered = 0;
  for (guint i = 0; i < message.msg_iovlen; i++)
    *offered += message.msg_iov[i].iov_len;
  if (self->tls != NULL)
    return hw_tls_send (self->tls, message.msg_iov, message.msg_iovlen);
  return sendmsg (fd, &message, SEND_FLAGS);
}

/* @offered: (out): bytes of the @n frames that are not written yet. */
static gssize
send_once (const HwStreamOutbox *self,
           guint n,
           int fd,
           HwStreamFormat format,
           HwStreamJoint *joint,
           gsize *offered)
{
  const GByteArray *whole;

  if (G_UNLIKELY (self->tls != NULL))
    return send_pieces (self, n, fd, format, offered);
  if (n == 1 && self->frames[0]->rest == NULL)
    {
      struct iovec pieces[HW_FRAME_PIECES];

      hw_frame_get_pieces (self->frames[0], format, pieces);
      *offered = pieces[0].iov_len - self->offset;
      return send (fd, (const char *) pieces[0].iov_base + self->offset, *offered, SEND_FLAGS);
    }

  whole = n == self->count ? joint_get (joint, self, format) : NULL;
  if (whole == NULL)
    return send_pieces (self, n, fd, format, offered);
  *offered = whole->len;
  return send (fd, whole->data, whole->len, SEND_FLAGS);
}

/* Drops the frames that the kernel has taken. */
static void
consume (HwStreamOutbox *self, gsize written, HwStreamFormat format)
{
  guint done = 0;

  written += self->offset;
  while (done < self->count && written >= hw_frame_get_length (self->frames[done], format))
    {
      written -= hw_frame_get_length (self->frames[done], format);
      self->bytes -= self->frames[done]->length;
      hw_frame_unref (self->frames[done++]);
    }
  self->offset = written;
  self->count -= done;
  if (self->count > 0 && done > 0)
    memmove (self->frames, self->frames + done, self->count * sizeof self->frames[0]);
}

HwStreamWrite
hw_stream_outbox_write (HwStreamOutbox *self,
                        int fd,
                        HwStreamFormat format,
                        HwStreamJoint *joint,
                        gsize *written,
                        guint64 *n_writes)
{
  *written = 0;
  while (self->count > 0)
    {
      guint group = get_group (self, format);
      guint before = self->count;
      gsize offered;
      gssize n;

      do
        n = send_once (self, group, fd, format, joint, &offered);
      while (n < 0 && errno == EINTR);

      (*n_writes)++;
      if (n < 0)
        return errno == EAGAIN || errno == EWOULDBLOCK || errno == ENOBUFS ? HW_STREAM_WRITE_BLOCKED
                                                                           : HW_STREAM_WRITE_FAILED;

      *written += (gsize) n;
      /* The common case asks no frame for its length. */
      if ((gsize) n == offered && group == before)
        {
          hw_stream_outbox_clear (self);
          break;
        }
      consume (self, (gsize) n, format);
      /* A short write means that the socket is full. */
      if (before - self->count < group)
        return HW_STREAM_WRITE_BLOCKED;
    }
  return HW_STREAM_WRITE_DONE;
}
