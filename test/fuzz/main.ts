// SPDX-License-Identifier: Apache-2.0
/**
 * Evaluates what users write: `node test/fuzz/main.ts SEED ROUNDS [SUBJECT...]`. It prints each input before it is
 * tried and its outcome after, so that the last line names the input that ended the process. The caller sets the caps.
 */
import { writeSync } from 'node:fs';
import * as fc from 'fast-check';
import { type Binding, bindingKey } from '../../src/api/binding.ts';
import { labelSelectorSchema } from '../../src/api/label-selector.ts';
import { maintenanceWindowSchema } from '../../src/api/maintenance-window.ts';
import { known } from '../../src/base/domain/actions/fact.ts';
import { selectorMatches } from '../../src/base/domain/cluster/label-selector.ts';
import { windowBlockOf } from '../../src/control/safety/window-state.ts';
import { node, say } from '../unit/control/safety/invariant-of.ts';
import { NOW, pod, workload } from '../unit/control/safety/valid-input.ts';
import { matching, nonsense, rule } from './rules.ts';
import { affinity, selector } from './selectors.ts';
import { windows } from './windows.ts';

/** In every private text. No other text has `ZQ` or `zq`, so what is derived from it shows too. */
const SECRET = 'ZQzqZQzq';
const noise = (await fc.sample(fc.constantFrom('a', 'b'), { seed: 1, numRuns: 30_000 })).join('');
const annotations = { note: `${SECRET}${noise}`, [SECRET]: SECRET };
const container = { name: SECRET, args: [SECRET], env: [{ name: SECRET, value: SECRET }] };
const web = {
  metadata: { name: 'web', annotations },
  spec: { template: { spec: { containers: [container] } } },
};
const binding: Binding = { name: 'web', kind: 'Deployment', resourceName: 'web' };
const pods = Array.from({ length: 50 }, () => ({ ...pod, annotations }));
const nodes = Array.from({ length: 5_000 }, (_, index) => node(`node-${index}`, 'a'));

const judge = (text: string, kind = 'cel', field = 'expression'): string => {
  const { verdict, values } = say(
    { [kind]: { [field]: text.slice(0, 2_048), bindings: [binding] } },
    { pods },
    {
      objects: new Map([[bindingKey(binding), known([web], NOW, 'fuzz')]]),
      workload: known({ ...workload, annotations }, NOW, 'fuzz'),
    },
  );
  if (/zq|5a51|7a71/i.test(values)) throw new Error(`private text is shown: ${values}`);
  return verdict;
};

const subject =
  <T>(inputs: fc.Arbitrary<T>, share: number, outcomeOf: (input: T) => string) =>
  async (name: string, seed: number, rounds: number): Promise<void> => {
    for (const input of await fc.sample(fc.noBias(inputs), {
      seed,
      numRuns: Math.ceil(rounds * share),
    })) {
      writeSync(1, `${JSON.stringify({ name, input })}\n`);
      const before = process.cpuUsage();
      const outcome = outcomeOf(input);
      const { user, system } = process.cpuUsage(before);
      writeSync(1, `${JSON.stringify({ name, outcome, cpuMs: (user + system) / 1_000 })}\n`);
    }
  };

const SUBJECTS = {
  rules: subject(rule, 1, judge),
  syntax: subject(nonsense, 0.3, judge),
  patterns: subject(matching, 0.3, judge),
  formulas: subject(
    fc.tuple(
      fc.constantFrom('', 'not ', 'always[1m] ', 'replicas > 9 or '),
      fc.oneof(rule, nonsense),
    ),
    0.2,
    ([before, text]) => judge(`${before}(${text})`, 'temporal', 'formula'),
  ),
  windows: subject(windows, 0.3, (written) => {
    const parsed = written.map((each) => maintenanceWindowSchema.parse(each));
    return windowBlockOf(parsed, 'restart', NOW) === null ? 'Open' : 'Closed';
  }),
  selectors: subject(selector, 0.1, (written) => {
    const { data } = labelSelectorSchema.safeParse(written);
    if (data === undefined) return 'Refused';
    return nodes.filter(({ labels }) => selectorMatches(data, labels)).length > 0 ? 'Some' : 'None';
  }),
  affinities: subject(affinity, 0.02, ([terms, count]) => {
    const values = Array.from({ length: count }, (_, index) => `zone-${index}`);
    const matchExpressions = [{ key: 'topology.kubernetes.io/zone', operator: 'In', values }];
    const nodeTerms = Array.from({ length: terms }, () => ({ matchExpressions, hasFields: false }));
    const state = {
      pods: [{ ...pod, nodeName: 'node-0', placement: { nodeTerms } }],
      isPresent: false,
    };
    return say({ noSingleNode: {} }, state, { nodes: known(nodes, NOW, 'fuzz') }).verdict;
  }),
};

const [seed, rounds, ...chosen] = process.argv.slice(2);
for (const [name, run] of Object.entries(SUBJECTS)) {
  if (chosen.length === 0 || chosen.includes(name)) await run(name, Number(seed), Number(rounds));
}
