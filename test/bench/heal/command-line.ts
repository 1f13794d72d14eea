// SPDX-License-Identifier: Apache-2.0
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { runCommand } from '../../rig/toolchain/run-command.ts';
import { benchFlags, COMMON_FLAGS } from '../bench-flags.ts';

export const flags = benchFlags({
  suite: {
    type: 'string',
    default: 'catalogue',
    about:
      'catalogue: single faults as in public benchmarks; teams: deploys, restarts and the platform; drawn: by --seed, behind Traefik; backends: likewise, with third-party programs and their databases',
  },
  seed: { type: 'string', about: 'drawn, backends: decides every case' },
  cases: { type: 'string', about: 'drawn, backends: how many cases (24)' },
  case: {
    type: 'string',
    about: 'drawn, backends: only the cases with these numbers, separated by commas',
  },
  read: {
    type: 'string',
    multiple: true,
    about: 'drawn, backends: runs nothing, and adds up these files of --json, separated by commas',
  },
  quick: {
    ...COMMON_FLAGS.quick,
    about: 'five cases, or those of --only, with short waits: about eight minutes',
  },
  json: {
    ...COMMON_FLAGS.json,
    about: 'writes the scores, Incidents, actions and notifications to this file',
  },
  only: {
    type: 'string',
    about: 'the cases whose name or row contains one of these words, separated by commas',
  },
  every: {
    type: 'string',
    about:
      'seconds between the starts of two cases (20; drawn: 45; backends: 35); raise it if cases are invalid',
  },
  'warm-up': { type: 'string', about: 'drawn, backends: healthy seconds before each event (240)' },
  setup: {
    type: 'boolean',
    default: false,
    about:
      'drawn, backends: installs the values that `setup` writes, with its waivers, and trusts the telemetry',
  },
  'no-reflex': {
    type: 'boolean',
    default: false,
    about:
      'drawn, backends: does not play the faults again for the reflex, which saves ten minutes',
  },
  'no-traces': { type: 'boolean', default: false, about: 'the applications send no telemetry' },
  checkout: { type: 'string', about: 'runs the operator, chart and plugin of this folder' },
  set: { type: 'string', multiple: true, about: 'a further chart value, as KEY=VALUE' },
  score: { type: 'string', about: 'runs nothing, and scores this file of --json again' },
  'check-cases': {
    type: 'boolean',
    default: false,
    about: 'without the operator: does each fault show, and does its undo or fix cure it?',
  },
});

export const refuse = (message: string): never => {
  console.error(message);
  process.exit(2);
};

export const log = (line: string): void =>
  console.error(`${new Date(performance.now()).toISOString().slice(11, 19)} ${line}`);

export const runSettings = async (usualEvery: number) => {
  const checkout = resolve(flags.checkout ?? join(import.meta.dirname, '../../..'));
  if (!['charts/homeostat', 'node_modules'].every((each) => existsSync(join(checkout, each))))
    refuse(
      `--checkout: ${checkout} must be a checkout of Homeostat in which \`npm install\` has run.`,
    );
  const every = Number(flags.every ?? usualEvery);
  if (!(every >= 1 && every <= 3_600))
    refuse(`--every must be 1 to 3600 seconds, not "${flags.every}".`);
  const commit = (
    await runCommand('git', ['-C', checkout, 'rev-parse', '--short', 'HEAD'])
  ).stdout.trim();
  return { checkout, commit, every };
};
