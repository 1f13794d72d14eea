// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { parseAllDocuments, parseDocument } from 'yaml';
import { fieldOf } from '../../src/api/choice.ts';
import { clusterPolicySpecSchema } from '../../src/api/cluster-healing-policy.ts';
import { structuralSchema } from '../../src/api/crd-schema.ts';
import { invariantSpecSchema } from '../../src/api/invariant-spec.ts';
import { parseHealingPolicy } from '../../src/api/parse.ts';
import { healingPolicySpecSchema, registered } from '../../src/control/registered.ts';
import { faultOf } from '../../src/control/safety/evaluate-invariants.ts';
import { ruleRows } from '../../tools/generate/schema-rows.ts';
import { textOf } from './markdown.ts';
import { examples } from './yaml-examples.ts';

describe('YAML in examples/ and in the pages', () => {
  it.each(examples().map(({ where, text }) => [where, text] as const))('%s is YAML', (_, text) => {
    const documents = parseAllDocuments(text);
    expect(documents.length).toBeGreaterThan(0);
    for (const { errors, warnings } of documents) expect([...errors, ...warnings]).toEqual([]);
  });

  const policies = examples().filter(({ text }) => /^kind: HealingPolicy$/m.test(text));

  it('holds policies in examples/, in the README, in a how-to and in the tutorial', () => {
    const places = policies.map(({ where }) => where).join('\n');
    for (const place of ['examples/policies/', 'README.md', 'docs/howto/', 'docs/tutorial.md']) {
      expect(places).toContain(place);
    }
  });

  it.each(policies.map(({ where, text }) => [where, text] as const))(
    '%s is a policy without a problem',
    (_, text) => {
      for (const document of parseAllDocuments(text)) {
        if (document.get('kind') !== 'HealingPolicy') continue;
        const parsed = parseHealingPolicy(document.toJSON(), healingPolicySpecSchema);
        expect(parsed).toMatchObject({ kind: 'ok' });
      }
    },
  );
});

describe('a ClusterHealingPolicy that people are shown', () => {
  const shown = examples().filter(({ text }) => /^kind: ClusterHealingPolicy$/m.test(text));

  it('is there, in examples/, the how-to and the reference, and has no problem', () => {
    expect(shown.map(({ where }) => where.split('/')[0])).toEqual(['examples', 'docs', 'docs']);
    const schema = clusterPolicySpecSchema(registered);
    for (const { text } of shown) {
      const { spec } = parseDocument(text).toJSON();
      expect(schema.safeParse(spec).error).toBeUndefined();
    }
  });
});

describe('an InvariantSpec that people are shown', () => {
  const schema = invariantSpecSchema(registered.invariants);
  const shown = examples().filter(({ text }) => /^kind: InvariantSpec$/m.test(text));

  it('has no problem, and examples/ has one of each', () => {
    const specs = shown.flatMap(({ text }) => parseAllDocuments(text).map((each) => each.toJSON()));
    for (const each of specs) {
      expect(schema.safeParse(each.spec).error).toBeUndefined();
      expect(faultOf(each)).toBeNull();
    }
    const inFiles = shown
      .filter(({ where }) => where.startsWith('examples/'))
      .map(({ text }) => text);
    const missing = registered.invariants.filter(({ id }) => !inFiles.join().includes(fieldOf(id)));
    expect(missing).toEqual([]);
  });
});

describe.each([
  ['docs/howto/write-a-policy.md', healingPolicySpecSchema, 2],
  ['docs/howto/write-an-invariant.md', invariantSpecSchema(registered.invariants), 3],
] as const)('%s', (path, schema, count) => {
  it('quotes refusals word for word', () => {
    const table = textOf(path).split('## When it is refused')[1] ?? '';
    const answers = [...table.matchAll(/^\| .* \| (must .*|`.*) \|$/gm)].map(
      ([, answer]) => answer,
    );
    expect(answers.length).toBe(count);
    const messages = ruleRows(structuralSchema(schema, 'spec'), 'spec').map(
      ({ message }) => message,
    );
    expect(messages).toEqual(expect.arrayContaining(answers));
  });
});
