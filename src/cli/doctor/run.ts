// SPDX-License-Identifier: Apache-2.0

import { counted } from '../../base/domain/text/format.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { HELM_CONFLICT, takesFields } from '../../kubernetes/objects/helm-fields.ts';
import { DEFAULT_PLACE } from '../defaults.ts';
import { EXIT } from '../exit.ts';
import type { Span } from '../page.ts';
import type { Subcommand } from '../subcommand.ts';
import type { Check, CheckContext, Finding } from './check.ts';
import { checks } from './index.ts';

const SIGNS = {
  fine: { good: '✓' },
  note: { faint: '-' },
  warning: { warn: '!' },
  problem: { bad: '✗' },
  unknown: { warn: '?' },
} as const;

/** A check that is not allowed to look has found nothing, good or bad. */
const look = async (check: Check, context: CheckContext): Promise<readonly Finding[]> => {
  try {
    return await check(context);
  } catch (error) {
    if (!(error instanceof ApiError) || error.code === 0) throw error;
    return [{ state: 'unknown', says: error.message }];
  }
};

/** The last line: whether the installation is healthy, and how many findings have each sign. */
const summaryOf = (found: readonly Finding[]): Span => {
  const count = (state: Finding['state']) => found.filter((each) => each.state === state).length;
  const counts = `${counted(count('problem'), 'problem')} (✗), ${counted(count('warning'), 'warning')} (!), ${count('unknown')} unknown (?)`;
  if (count('problem') > 0) return { bad: `The installation is not healthy: ${counts}` };
  if (count('fine') === 0) return { warn: `The installation could not be checked: ${counts}` };
  const limit = count('unknown') > 0 ? ', as far as it was checked' : '';
  return { good: `The installation is healthy${limit}: ${counts}` };
};

export const runDoctor: Subcommand['run'] = async (asked) => {
  const cluster = await asked.cluster();
  const operator = String(asked.options['operator'] ?? DEFAULT_PLACE);
  const context = { cluster, operator, program: asked.program, now: asked.now };
  const found = (await Promise.all(checks.map((check) => look(check, context)))).flat();
  const states = new Set(found.map(({ state }) => state));
  return {
    data: found,
    code: states.has('problem') || !states.has('fine') ? EXIT.finding : EXIT.fine,
    print: (page) => {
      for (const { state, says, mend = [] } of found) {
        page.beside(2, [SIGNS[state]], says);
        // On lines of their own, whatever their length: they are there to be copied.
        for (const command of mend) page.line('    ', { strong: command });
      }
      if (found.some(({ mend }) => mend?.some(takesFields)))
        page.beside(
          2,
          [],
          `If Helm manages an object, change its values instead: ${HELM_CONFLICT}.`,
        );
      page.line();
      page.line(summaryOf(found));
    },
  };
};
