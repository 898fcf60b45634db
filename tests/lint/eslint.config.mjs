// SPDX-License-Identifier: LGPL-2.1-or-later
// ESLint's recommended rules, with the globals of the place where each file runs.
import { createRequire } from 'node:module';

// scripts/install-npm.sh installs all npm packages into tests/clients.
const require = createRequire(new URL('../clients/', import.meta.url));
const js = require('@eslint/js');
const globals = require('globals');
const typescript = require('typescript-eslint');

const gjs = Object.fromEntries(
  ['ARGV', 'imports', 'log', 'logError', 'print', 'printerr'].map((name) => [name, 'readonly']),
);

export default [
  js.configs.recommended,
  { rules: { eqeqeq: ['error', 'smart'], 'no-var': 'error' } },
  { files: ['data/**'], languageOptions: { globals: globals.browser } },
  {
    files: ['src/**'],
    languageOptions: { globals: { ...globals['shared-node-browser'], ...gjs } },
  },
  {
    ignores: ['data/**', 'src/**'],
    languageOptions: { globals: { ...globals.node, ...globals.browser, ...gjs } },
  },
  ...typescript.configs.recommended.map((config) => ({ ...config, files: ['**/*.ts'] })),
  // This parser counts a JSX tag as a use of its component.
  { files: ['**/*.jsx'], languageOptions: { parser: typescript.parser } },
];
