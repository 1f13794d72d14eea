// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { rollback } from '../../../../../../../src/control/healing/actions/undo/rollback/action.ts';
import { masking } from '../../../../../../../src/control/healing/actions/undo/rollback/masked-patch.ts';
import type { Intent } from '../../../../../../../src/control/healing/execute/action.ts';
import { appliedPatch } from '../../../../../../../src/offline/simulate/patches.ts';
import type { Json } from '../../../../../../soak/cluster/objects.ts';
import { released } from './released.ts';

const planned = (...specs: readonly object[]) => {
  const facts = released();
  const { revisions, workload }: Json = facts.read;
  for (const [index, spec] of specs.entries()) revisions[index].spec.template.spec = spec;
  const intent = rollback.intents(facts)[0]!;
  const recorded = masking.mask(intent, facts);
  const unmasked = (list = revisions) => masking.unmask(recorded, list, facts.workload.ref.uid);
  const send = ({ body = '' }: Intent) =>
    appliedPatch(workload, Object({ patchType: 'json', body: JSON.parse(body) }));
  return { intent, recorded, revisions, unmasked, send };
};

const value = fc.constantFrom('secret a', 'secret b');
const few = <T>(item: fc.Arbitrary<T>) => fc.array(item, { maxLength: 2 });
const container = fc.record(
  {
    image: fc.constantFrom('a', 'b'),
    args: few(value),
    command: few(value),
    env: few(
      fc.record({ name: fc.constantFrom('A', 'REDACTED'), value }, { requiredKeys: ['name'] }),
    ),
  },
  { requiredKeys: [] },
);
const spec = fc.record({ containers: few(container), initContainers: few(container) });

it('masks values and nothing else, and gets them back from the revision', async () => {
  await fc.assert(
    fc.property(spec, spec, (good, bad) => {
      const { intent, recorded, unmasked } = planned(good, bad);
      expect(masking.isMasked(intent)).toBe(false);
      if (!intent.body?.includes('secret')) return void expect(recorded).toEqual(intent);
      expect(JSON.parse(recorded.body!).slice(0, -1)).toEqual(
        JSON.parse(intent.body.replace(/secret ./g, 'REDACTED')),
      );
      expect([masking.isMasked(recorded), unmasked()]).toEqual([true, intent]);
    }),
    { seed: 3 },
  );
});

it('cannot be applied as recorded, nor once its revision is gone or edited', () => {
  const { recorded, revisions, unmasked, send } = planned({ containers: [{ args: ['a'] }] });
  expect(send(unmasked())).toMatchObject({
    spec: { template: { spec: { containers: [{ args: ['a'] }] } } },
  });
  revisions[0].spec.template.spec.containers[0].args.push('b');
  for (const intent of [recorded, unmasked([]), unmasked()])
    expect(send(intent)).toMatchObject({ status: 422 });
});

it('restores a patch of an earlier release, which masked less', () => {
  const livenessProbe = { httpGet: { httpHeaders: [{ name: 'X-Pin', value: '4711' }] } };
  const { intent, recorded, revisions } = planned(
    { containers: [{ args: ['a'], livenessProbe }] },
    { containers: [] },
  );
  const body = recorded.body!.replace('"value":"REDACTED"', '"value":"4711"');
  expect(body).not.toBe(recorded.body);
  expect(masking.unmask({ ...recorded, body }, revisions, released().workload.ref.uid)).toEqual(
    intent,
  );
});
