# SPDX-License-Identifier: LGPL-2.1-or-later
printWidth: 100
singleQuote: true
overrides:
  # These follow page.js, which is exempt.
  - files: data/page/*.js
    options:
      semi: false
      bracketSpacing: false
      arrowParens: avoid
      quoteProps: consistent
