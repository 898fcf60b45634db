/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The types of the enumerations, for properties and bindings. */
#include "config.h"

#include <headway.h>

G_DEFINE_ENUM_TYPE (HeadwayError,
                    headway_error,
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_FAILED, "failed"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_IN_DOUBT, "in-doubt"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_INVALID_NAME, "invalid-name"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_INVALID_TOPIC, "invalid-topic"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_INVALID_PATTERN, "invalid-pattern"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_INVALID_TYPE, "invalid-type"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_INVALID_DATA, "invalid-data"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_INVALID_OPTION, "invalid-option"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_INVALID_PRINCIPAL, "invalid-principal"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_TOO_LARGE, "too-large"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_RATE_LIMITED, "rate-limited"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_QUOTA_EXCEEDED, "quota-exceeded"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_SUBSCRIBER_LIMIT, "subscriber-limit"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_BUS_EXISTS, "bus-exists"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_NO_SUCH_BUS, "no-such-bus"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_CLOSED, "closed"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_NOT_OWNER, "not-owner"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_NOT_AUTHORIZED, "not-authorized"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_NOT_SUPPORTED, "not-supported"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_UNAVAILABLE, "unavailable"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_DENIED, "denied"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_BUSY, "busy"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_KEY_REUSED, "key-reused"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_NO_SUCH_GROUP, "no-such-group"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_GROUP_EXISTS, "group-exists"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_ERROR_NO_SUCH_JOB, "no-such-job"))

G_DEFINE_ENUM_TYPE (HeadwayState,
                    headway_state,
                    G_DEFINE_ENUM_VALUE (HEADWAY_STATE_IDLE, "idle"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_STATE_CONNECTING, "connecting"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_STATE_REPLAYING, "replaying"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_STATE_LIVE, "live"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_STATE_CLOSED, "closed"))

G_DEFINE_ENUM_TYPE (HeadwayPhase,
                    headway_phase,
                    G_DEFINE_ENUM_VALUE (HEADWAY_PHASE_POST, "post"),
                    G_DEFINE_ENUM_VALUE (HEADWAY_PHASE_PRE, "pre"))
