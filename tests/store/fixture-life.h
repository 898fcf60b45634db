/* SPDX-License-Identifier: LGPL-2.1-or-later */
#pragma once

#include "fixture-folder.h"
#include "fixture-table.h"

#include "store/store.h"

/* Lives of the daemon's store on a real folder, with a real bus table and worker thread. */

#define TEST_ID_BLOCK 10000

typedef struct
{
  HwStateStore *store; /* owned */
  HwEngine *table;     /* owned */
} TestLife;

const char *test_life_folder (void);
/* A path in the folder. (transfer full) */
char *test_life_path (const char *file);

TestLife test_life_new (void);
gint64 test_life_count_commits (const TestLife *self);
/* Without a word to the disk, but for what is under way there. */
void test_life_crash (TestLife *self);
void test_life_end (TestLife *self);

/* The creator is 1234. */
void test_life_begin_create (TestLife *life,
                             const char *name,
                             const HwBusOptions *options,
                             TestAnswer *answer);
void test_answer_await (TestAnswer *answer);
/* These must succeed. (transfer none) */
HwBus *test_life_create (TestLife *life, const char *name);
HwBus *test_life_create_durable (TestLife *life, const char *name);
HwBus *test_life_lookup (TestLife *life, const char *name);

void test_life_begin_publish (HwBus *bus, guint n, TestResult *result);
/* Publishes @n events; returns the id of the first. Runs the main loop only to wait for ids. */
guint64 test_life_publish (TestLife *life, HwBus *bus, guint n);
/* Publishes within the block that is granted until exactly @n ids of it are left. */
void test_life_publish_until_left (TestLife *life, HwBus *bus, guint n);

/* These look into a copy of the database. */
guint64 test_life_mark_on_disk (const char *name);
gboolean test_life_is_on_disk (const char *name);

void test_life_limit_file_size (guint64 bytes);
/* From here to there neither the database can be written nor `current` deleted. */
void test_life_block_writing (void);
void test_life_unblock_writing (void);
/* Expects exactly one such warning. */
void test_life_expect_warning (const char *pattern);
void test_life_expect_recovery (void);
