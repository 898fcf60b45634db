/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Precompiled for the engine, which must not use GIO. */
#pragma once

#include <glib-object.h>
