// SPDX-License-Identifier: Apache-2.0
/** Runs the real command line, on files or on a moment of an episode of the soak. */
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parse } from 'yaml';
import { healingPolicySpecSchema } from '../../../src/control/registered.ts';
import type { ModelApiServer } from '../../../src/offline/simulate/api-server.ts';
import { withFixedKeys } from '../../golden/healing-cases.ts';
import type { Episode } from '../../soak/episode.ts';
import { play } from '../../soak/play.ts';
import type { World } from '../../soak/world/world.ts';
import { type Canned, CannedTransport, say } from '../../unit/cli/canned-cluster.ts';
import { codeBlocks, ROOT } from '../markdown.ts';
import type { Run } from './blocks.ts';

const COLUMNS = 110;
const kindOf = (resource: string) => ({ group: 'homeostat.dev', resource });

const runOn =
  (objects: readonly Canned[], nowMs: number): Run =>
  async (program, argv) => {
    const incident = objects.find((each) => each.in === 'incidents')?.object.metadata;
    const name = (incident as { name: string } | undefined)?.name;
    const words = argv.map((word) => (word === 'incident/NAME' ? `incident/${name}` : word));
    const around = { program, columns: COLUMNS, now: () => nowMs };
    const { out, complaint } = await say(new CannedTransport(objects), words, around);
    if (out === '') throw new Error(`${program} ${words.join(' ')} printed nothing: ${complaint}`);
    return out;
  };

/** Needs no cluster. It runs in a temporary folder, because a command may write a file. */
export const onFiles: Run = async (program, argv) => {
  const [before, folder] = [process.cwd(), await mkdtemp(join(tmpdir(), 'homeostat-sample-'))];
  try {
    for (const each of ['examples', 'test']) await symlink(join(ROOT, each), join(folder, each));
    process.chdir(folder);
    return await runOn([], Date.parse('2027-01-01T00:00:00Z'))(program, argv);
  } finally {
    process.chdir(before);
    await rm(folder, { recursive: true });
  }
};

/** Returns whether the time has come to run a command. */
export type Moment = (world: World) => boolean;

const statusesOf = ({ cluster }: World, resource: string) =>
  cluster.server.peek(kindOf(resource)).map(({ status }) => status ?? {});

export const afterSeconds =
  (seconds: number): Moment =>
  ({ nowS }) =>
    nowS >= seconds;

export const incidentIs =
  (stateOrReason: string): Moment =>
  (world) =>
    statusesOf(world, 'incidents').some(({ state, reason }) =>
      [state, reason].includes(stateOrReason),
    );

export const actionSucceeded: Moment = (world) =>
  statusesOf(world, 'healingactions').some(({ phase }) => phase === 'Succeeded');

/** Replaces the recommended policy by the first one on a page. */
const applyPolicyOf = (page: string, server: ModelApiServer): void => {
  const { body } = codeBlocks(page).find((each) => each.body.includes('kind: HealingPolicy'))!;
  const [policy, kind] = [parse(body), kindOf('healingpolicies')];
  for (const { metadata } of server.all(kind)) server.remove(kind, metadata);
  server.put(kind, { ...policy, spec: healingPolicySpecSchema.parse(policy.spec) });
};

/**
 * Plays an episode, and returns the cluster as it was when each moment first came.
 * @param page has the policy; missing: the recommended one applies
 */
export const playUntil = async <Name extends string>(
  episode: Episode,
  moments: Readonly<Record<Name, Moment>>,
  page?: string,
): Promise<Record<Name, Run>> => {
  const runs: Record<string, Run> = {};
  const watch = (world: World): void => {
    for (const [name, hasCome] of Object.entries<Moment>(moments)) {
      if (name in runs || !hasCome(world)) continue;
      const objects = world.cluster.server
        .everything()
        .map(({ resource, object }) => ({ in: resource, object: structuredClone(object) }));
      runs[name] = runOn(objects as Canned[], world.clock.wallMs());
    }
  };
  await withFixedKeys(() =>
    play(episode, {
      watch,
      connect: (around) => {
        if (page !== undefined) applyPolicyOf(page, around.cluster.server as ModelApiServer);
        return around;
      },
    }),
  );
  const missed = Object.keys(moments).filter((name) => !(name in runs));
  if (missed.length > 0) throw new Error(`the episode ended before: ${missed.join(', ')}`);
  return runs;
};
