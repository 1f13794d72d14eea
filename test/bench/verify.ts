// SPDX-License-Identifier: Apache-2.0
/**
 * The time that `verify` takes for 100 policies over 500 workloads in one namespace, from the start of the process to
 * its JSON. `node test/bench/verify.ts [--quick] [--json FILE]`.
 */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { Result } from '../../src/cli/verify/result.ts';
import {
  deployment,
  hpa,
  invariant,
  pdb,
  policy,
  type Raw,
  scaledObject,
  statefulSet,
  vpa,
  withMetadata,
} from '../fixtures/verified-objects.ts';
import { benchFlags, COMMON_FLAGS } from './bench-flags.ts';

const flags = benchFlags(COMMON_FLAGS);
const PLUGIN = join(import.meta.dirname, '../../src/cli/main.ts');
const POLICIES = 100;
const autoscale = { slo: { latency: '500ms', concurrency: 4 }, maxReplicas: 30 };

/** Five workloads of different kinds, each with a budget and an invariant, and their policy. */
const teamOf = (index: number, isFaulty: boolean): readonly Raw[] => {
  const team = `team-${index}`;
  const [api, worker, front, batch] = ['api', 'worker', 'front', 'batch'].map((role) =>
    deployment({ name: `${team}-${role}`, ...(role === 'batch' && { replicas: 4 }) }),
  ) as [Raw, Raw, Raw, Raw];
  const db = statefulSet({ name: `${team}-db`, replicas: 5 });
  const workloads = [api, worker, front, batch, db];
  const selector = { matchLabels: { team } };
  const cel = { expression: 'pods.filter(p, p.ready).size() >= 2' };
  const rules = [
    { cel },
    { minReady: { replicas: 2 } },
    { noSingleZone: {} },
    { noSingleNode: {} },
  ];
  return [
    ...workloads.flatMap((workload, role) => {
      const { name } = workload.metadata;
      const budget = { maxUnavailable: isFaulty && workload === db ? 0 : 1 };
      return [
        withMetadata(workload, { labels: { team } }),
        pdb({ ...budget, selector: workload.spec.selector }, name),
        invariant(workload, rules[role] ?? { minReady: { replicas: 3 } }, name),
      ];
    }),
    hpa(api, isFaulty ? 1 : 4, 30),
    hpa(front, 4, 20),
    scaledObject(worker, { minReplicaCount: 4, maxReplicaCount: 50 }),
    vpa(isFaulty ? front : batch),
    policy(
      api,
      {
        targets: ['Deployment', 'StatefulSet'].map((kind) => ({
          name: kind.toLowerCase(),
          kind,
          selector,
        })),
        triggers: [
          { name: 'leak', memoryLeak: {} },
          { name: 'errors', errorRate: {} },
        ],
        actions: [
          { name: 'back', rollback: {} },
          { name: 'restart', restart: {} },
          ...(index % 2 === 0 ? [{ name: 'scale', autoscale }] : []),
        ],
      },
      team,
    ),
  ];
};

/** Runs the plugin as a user does, and has it report its CPU time when it exits. */
const measure = (name: string, faultyEvery: number) => {
  const input = Array.from({ length: POLICIES }, (_, i) => teamOf(i, (i + 1) % faultyEvery === 0))
    .flat()
    .map((each) => stringify(each, { aliasDuplicateObjects: false }))
    .join('---\n');
  const hook = 'process.on("exit",()=>console.error(JSON.stringify(process.cpuUsage())))';
  const args = [
    `--import=data:text/javascript,${hook}`,
    PLUGIN,
    'verify',
    '-',
    '-ojson',
    '--timeout=9m',
  ];
  const startedMs = performance.now();
  const run = spawnSync(process.execPath, args, { input, encoding: 'utf8', maxBuffer: 2 ** 28 });
  const seconds = Math.round((performance.now() - startedMs) / 100) / 10;
  const { objects, workloads, findings, faults } = JSON.parse(run.stdout) as Result;
  const { user, system } = JSON.parse(run.stderr) as NodeJS.CpuUsage;
  const warnings = findings.filter(({ level }) => level === 'warning');
  return {
    name,
    objects,
    workloads: workloads.length,
    faults: faults.length,
    states: workloads.reduce((sum, { states }) => sum + states, 0),
    inconclusive: workloads.filter(({ verdict }) => verdict === 'Inconclusive').length,
    warnings: warnings.length,
    fixes: warnings.filter(({ fix }) => fix !== undefined).length,
    seconds,
    cpuSeconds: Math.round((user + system) / 1e5) / 10,
  };
};

const rows = [
  measure('faults under 10 policies', 10),
  ...(flags.quick ? [] : [measure('no faults', POLICIES + 1), measure('faults under all', 1)]),
];
console.table(rows);
if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(rows, null, 2)}\n`);
