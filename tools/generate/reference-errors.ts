// SPDX-License-Identifier: Apache-2.0
import { ERRORS } from '../../src/base/errors.ts';
import type { Generator } from './generator.ts';
import { code, page, table } from './markdown.ts';

const INTRO = `Every operator error has one of these codes, with the details next to it. "Retryable" means that
the same call may succeed later without any change. The exit code applies to errors that
end the process.`;

/** Generates the page of error codes. */
export const referenceErrors: Generator = {
  id: 'reference-errors',
  folder: 'docs/reference',
  suffix: 'errors.md',
  files: () => {
    const rows = Object.entries(ERRORS).map(([name, row]) => [
      code(name),
      row.message,
      row.retryable ? 'yes' : 'no',
      String(row.exitCode),
      String(row.httpStatus),
    ]);
    const parts = [
      INTRO,
      table(['Code', 'Message', 'Retryable', 'Exit code', 'HTTP status'], rows),
    ];
    return new Map([['errors.md', page('src/base/errors.ts', 'Errors', parts)]]);
  },
};
