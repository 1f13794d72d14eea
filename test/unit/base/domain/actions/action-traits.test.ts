// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { traitsOf, UNDO_OF } from '../../../../../src/base/domain/actions/action-traits.ts';
import { actions } from '../../../../../src/control/healing/actions/index.ts';
import { projectFiles, textOf } from '../../../../docs/markdown.ts';

/** Where an action may be named, by a pattern for the start of the path below `src`. */
const MAY_NAME = {
  'cli/undo/helm.ts': 'it runs the subcommand of Helm that has the same name',
  'control/healing/actions/|base/domain/actions/action-traits':
    'the actions, their registry and their traits',
  'api/': 'schemas',
  'control/verify/': 'the model checker has a model of each action that it explores',
  'cli/doctor/(early-resize|idle-steps|reverts|runbooks)':
    'each checks or prints the settings of particular steps',
  'offline/scan/(remedy|report)': 'a scan has no policy, so it proposes an action itself',
};

/** These know no healing action, but have rollbacks of transactions, and restarts of counters and databases. */
const OTHER_SUBJECTS = /^src\/(analysis\/|ingestion\/|control\/quorum\/(adapters\/|member-))/;

/** Comments, and the same words as the verb of a request, a route, a field of a record, or a noun in a message. */
const OTHER_MEANINGS =
  /^\s*(\/\/|\/?\*).*|(verb|route) [!=]== '\w+'|subresource\??: .*|'spec', '\w+'|Pick<[^>]*>|counted\([^)]*\)|\? '[^']*' : '[^']*'\}/g;

const ids = actions.map(({ id }) => id);
const ANY = `(${ids.join('|')})`;
/** The other ids are ordinary words, which are keys of many things. */
const COMPOUND = `(${ids.filter((id) => /[A-Z]/.test(id)).join('|')})`;
const NAME = new RegExp(`['"]${ANY}['"]|\\b(step|spec\\.action)\\??\\.${ANY}\\b|\\b${COMPOUND}:`);

const namesAction = (line: string): boolean =>
  NAME.test(line) && NAME.test(line.replace(OTHER_MEANINGS, ''));

it.each([
  "if (step.action === 'rollback')",
  "case 'resize':",
  "'revert' in step",
  'record.spec.action.restart',
  "{ raiseLimit: 'limit increase' }",
  `\${id === 'restart' ? 'pod' : 'workload'}`,
])('finds the name in %s', (line) => {
  expect(namesAction(line)).toBe(true);
});

it('is what other code reads, instead of the name of an action', () => {
  const found = projectFiles(/^src\/.*\.tsx?$/)
    .filter((file) => !OTHER_SUBJECTS.test(file))
    .flatMap((file) =>
      textOf(file)
        // The formatter may wrap a list of fields.
        .replace(/Pick<[^>]*>/g, '')
        .split('\n')
        .filter(namesAction)
        .map((line) => `${file}: ${line.trim()}`),
    );
  const places = Object.keys(MAY_NAME).map((place) => new RegExp(`^src/(${place})`));
  expect(found.filter((line) => !places.some((place) => place.test(line)))).toEqual([]);
  expect(places.filter((place) => !found.some((line) => place.test(line)))).toEqual([]);
});

it.each(Object.entries(UNDO_OF))('has an undo that writes %s', (writes, id) => {
  expect(traitsOf(id)).toMatchObject({ role: 'Undo', writes });
});

it.each(['drain', 'constructor', ''])('gives the unknown action "%s" no role', (id) => {
  expect(traitsOf(id)).toMatchObject({ role: 'Other', effect: 'Unknown', words: { noun: id } });
});
