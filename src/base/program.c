/* SPDX-License-Identifier: LGPL-2.1-or-later */
#include "config.h"

#include "base/program.h"

#include <errno.h>
#include <fcntl.h>
#include <glib/gi18n.h>
#include <langinfo.h>
#include <locale.h>
#include <string.h>
#include <unistd.h>

static void
open_standard_files (void)
{
  /* Input is write-only and output is read-only, so both fail with EBADF like a closed file. */
  static const int modes[] = { O_WRONLY, O_RDONLY, O_WRONLY };

  for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
    {
      if (fcntl (fd, F_GETFD) >= 0 || errno != EBADF)
        continue;
      /* The lowest free descriptor is this one. */
      if (open ("/dev/null", modes[fd]) != fd)
        return;
    }
}

void
hw_program_begin (const char *name)
{
  open_standard_files ();
  setlocale (LC_ALL, "");
  /* cron and sudo set no locale, and GOption would then refuse all text outside ASCII. */
  if (strcmp (nl_langinfo (CODESET), "ANSI_X3.4-1968") == 0)
    setlocale (LC_CTYPE, "C.UTF-8");
  bindtextdomain (GETTEXT_PACKAGE, LOCALEDIR);
  bind_textdomain_codeset (GETTEXT_PACKAGE, "UTF-8");
  textdomain (GETTEXT_PACKAGE);
  g_set_prgname (name);
}
