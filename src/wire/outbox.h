/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "wire/frame.h"
#include "wire/tls.h"

G_BEGIN_DECLS

/* Bounds of the frames that one reader has taken and not written (decision 20). */
#define HW_STREAM_OUTBOX_FRAMES 48
#define HW_STREAM_OUTBOX_BYTES  (64 * 1024)

/**
 * HwStreamOutbox:
 *
 * Frames on their way into one socket. An outbox full of zeros is empty.
 */
typedef struct
{
  guint count;
  gsize bytes;  /* of all frames, the written part of the first one included */
  gsize offset; /* bytes of the first frame that are written */
  HwTls *tls;   /* nullable: encrypts the frames; a writer owns that of its outbox */
  HwFrame *frames[HW_STREAM_OUTBOX_FRAMES]; /* owned */
} HwStreamOutbox;

/**
 * HwStreamJoint:
 *
 * The bytes of a whole outbox in one piece, which costs the kernel less than a piece for each
 * frame. Readers that keep up have the same outbox at the same time, so the second of them builds
 * it.
 */
typedef struct
{
  HwFrame *frames[HW_STREAM_OUTBOX_FRAMES]; /* owned */
  guint count;
  HwStreamFormat format;
  GByteArray *bytes; /* owned, nullable: empty until the outbox has come twice */
} HwStreamJoint;

typedef enum
{
  HW_STREAM_WRITE_DONE,    /* everything is in the kernel */
  HW_STREAM_WRITE_BLOCKED, /* the socket is full */
  HW_STREAM_WRITE_FAILED,  /* errno says why */
} HwStreamWrite;

static inline gboolean
hw_stream_outbox_is_full (const HwStreamOutbox *self)
{
  return self->count == HW_STREAM_OUTBOX_FRAMES || self->bytes >= HW_STREAM_OUTBOX_BYTES;
}

/* @frame: (transfer full). Precondition: the outbox is not full. */
static inline void
hw_stream_outbox_append (HwStreamOutbox *self, HwFrame *frame)
{
  g_assert (self->count < HW_STREAM_OUTBOX_FRAMES);
  self->frames[self->count++] = frame;
  self->bytes += frame->length;
}

void hw_stream_outbox_clear (HwStreamOutbox *self);

/* Returns: the bytes of memory of the frames from the index @first on. A frame is divided among all
 * that hold it. */
gsize hw_stream_outbox_measure (const HwStreamOutbox *self, guint first);

/* Drops all frames but the first. Precondition: that one is partly written. */
void hw_stream_outbox_keep_begun (HwStreamOutbox *self);

/* Writes as much as @fd takes without waiting. @joint: shared by all outboxes of @format.
 * @written: (out): bytes. @n_writes: (inout): grows by the number of system calls. */
HwStreamWrite hw_stream_outbox_write (HwStreamOutbox *self,
                                      int fd,
                                      HwStreamFormat format,
                                      HwStreamJoint *joint,
                                      gsize *written,
                                      guint64 *n_writes);

/* Drops the frames, and keeps the memory for the next outbox. */
void hw_stream_joint_forget (HwStreamJoint *self);
void hw_stream_joint_clear (HwStreamJoint *self);

G_END_DECLS
