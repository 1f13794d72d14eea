// SPDX-License-Identifier: Apache-2.0
/** `record.ts CHECKOUT` prints what the code of a checkout does with its own examples and how-tos, as `behaviour.jsonl`. */
import { globSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { parseAllDocuments } from 'yaml';
import { loadCheckout } from './checkout.ts';
import { type Input, type Replay, SITUATIONS } from './situations.ts';

type Case = readonly [Replay['situation'], Input];

const root = resolve(process.argv[2] ?? '.');
const checkout = await loadCheckout(root);

/** What a how-to leaves out when it shows only a part of a policy. */
const REST = {
  triggers: [{ name: 'leak', memoryLeak: {} }],
  actions: [
    { name: 'back', rollback: {} },
    { name: 'restart', restart: {} },
  ],
};

const ofPolicy = (
  { targets, namespaceSelector: _, ...spec }: Input,
  text: string,
): readonly Case[] => {
  const has = (pattern: RegExp): boolean => pattern.test(JSON.stringify(spec));
  const system = targets?.[0].quorum?.system;
  if (has(/replaceMember/)) return [['lostMember', { ...spec, triggers: undefined }]];
  if (system === 'etcd') return [['partition', spec]];
  if (system !== undefined) return [['twoPrimaries', { ...spec, system }]];
  if (has(/autoscale/)) {
    const owner = /kind: ScaledObject/.test(text) ? 'KEDA' : has(/maxReplicas/) ? 'nobody' : 'HPA';
    return [['surge', { ...spec, owner }]];
  }
  const triggers = [
    ['leak', /memoryLeak/i],
    ['badRelease', /errorRate/],
    ['deadlock', /deadlock/],
  ] as const;
  return triggers.filter(([, pattern]) => has(pattern)).map(([situation]) => [situation, spec]);
};

const ofDocument = (document: Input, text: string): readonly Case[] => {
  const { kind = '', spec, triggers, actions } = document;
  if (kind === 'InvariantSpec') {
    const { target, ...rule } = spec;
    return target.kind === 'Deployment'
      ? [
          ['healthy', rule],
          ['degraded', rule],
        ]
      : [];
  }
  if (triggers ?? actions) return ofPolicy({ mode: 'Auto', ...REST, ...document }, text);
  if (!kind.endsWith('HealingPolicy')) return [];
  // Users are told to begin with DryRun, and to go on to Auto.
  const modes = (spec.mode ?? 'DryRun') === 'DryRun' ? [spec.mode, 'Auto'] : [spec.mode];
  return modes.flatMap((mode) => ofPolicy({ ...spec, mode }, text));
};

const read = (file: string): string => readFileSync(join(root, file), 'utf8');

const casesIn = (source: string): readonly Case[] => {
  const text = read(source);
  const blocks = source.endsWith('.md')
    ? [...text.matchAll(/^```yaml\n(.*?)^```/gms)].map(([, block = '']) => block)
    : [text];
  const documents = blocks.flatMap((block) =>
    parseAllDocuments(block).map((each) => each.toJS() ?? {}),
  );
  const cases = documents.flatMap((each) => ofDocument(each, text));
  const objects = documents.filter(({ kind }) => kind !== undefined);
  if ('say' in checkout && objects.some(({ kind }) => /HealingPolicy|InvariantSpec/.test(kind))) {
    const flags = read('src/cli/commands/verify.ts').includes('--strict') ? ['--strict'] : [];
    cases.push(['verify', { flags, objects }]);
  }
  // This page gives its settings in prose.
  if (source === 'docs/howto/gitops.md')
    for (const git of ['Advise', 'Suspend'])
      cases.push(['underFlux', { git }], ['underArgoCd', { git }]);
  return cases;
};

const seen = new Set<string>();
for (const pattern of ['examples/**/*.yaml', 'docs/howto/*.md'])
  for (const source of globSync(pattern, { cwd: root }).sort())
    for (const [situation, input] of casesIn(source)) {
      const key = JSON.stringify([situation, input]);
      if (seen.has(key)) continue;
      seen.add(key);
      const result = await SITUATIONS[situation](checkout, input);
      // The models lack what some rules read, such as zones.
      if (result.includes('DataMissing')) continue;
      console.log(JSON.stringify({ source, situation, result, input } satisfies Replay));
    }
