// SPDX-License-Identifier: Apache-2.0
import { once } from 'node:events';
import { createServer, type RequestListener, request } from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';
import type { MemberAddress } from '../../../src/base/domain/evidence/quorum.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';
import type { LoopbackGroup, LoopbackMember } from '../../rig/etcd/loopback-group.ts';
import type { Player, Stage } from './adapter-contract.ts';

/** Serves on loopback until the test ends. */
export const serve = async (listener: RequestListener): Promise<MemberAddress> => {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return {
    host: '127.0.0.1',
    port: (server.address() as AddressInfo).port,
    serverName: 'etcd.test',
  };
};

/** Asks the gateway without the adapter; throws unless it agrees. */
export const post = async <Body>(
  { host, port }: MemberAddress,
  path: string,
  body: object = {},
  token?: string,
): Promise<Body> => {
  const reply = await fetch(`http://${host}:${port}/v3/${path}`, {
    method: 'POST',
    headers: { connection: 'close', ...(token ? { authorization: token } : {}) },
    body: JSON.stringify(body),
  });
  if (!reply.ok) throw new Error(await reply.text());
  return (await reply.json()) as Body;
};

interface Status {
  readonly header: { readonly cluster_id: string };
  readonly leader?: string;
  readonly raftTerm: string;
}

/** Waits until all members serve under one leader. Identities are as the metrics have them. */
export const agreementOf = ({ members }: LoopbackGroup) =>
  waitFor('all members follow one leader', async () => {
    await Promise.all(members.map(({ at }) => post(at, 'kv/range', { key: 'AA==' })));
    const texts = await Promise.all(members.map((member) => member.metrics()));
    const voters = texts.map((text) => /server_id="(\w+)"/.exec(text)![1]!);
    const all = await Promise.all(members.map(({ at }) => post<Status>(at, 'maintenance/status')));
    const { header, leader, raftTerm } = all[0]!;
    if (
      leader === undefined ||
      all.some((each) => each.leader !== leader || each.raftTerm !== raftTerm)
    )
      return false;
    const hex = (id: string) => BigInt(id).toString(16);
    return {
      clusterId: hex(header.cluster_id),
      leader: hex(leader),
      term: BigInt(raftTerm),
      voters,
    };
  });

const freeze = async ({ program, at }: LoopbackMember): Promise<void> => {
  onTestFinished(() => program.resume());
  program.pause();
  // A signal takes a moment to reach all threads.
  await waitFor('the member has stopped answering', () =>
    fetch(`http://${at.host}:${at.port}/version`, { signal: AbortSignal.timeout(100) }).then(
      () => false,
      () => true,
    ),
  );
};

const READS = /\/(maintenance\/status|member\/list|kv\/range)$/;

/** Sets the stage for one test, with a relay before each of three members. */
export const stageOf = async (group: LoopbackGroup): Promise<Stage> => {
  const expected = await agreementOf(group);
  let changes = 0;
  let losesAnswers = false;
  const relay = ({ host, port }: MemberAddress) =>
    serve((incoming, outgoing) => {
      const { url: path = '', method, headers } = incoming;
      const isChange = !READS.test(path);
      if (isChange) changes += 1;
      const onward = request({ host, port, path, method, headers, agent: false }, (answer) => {
        if (isChange && losesAnswers) outgoing.destroy();
        else answer.pipe(outgoing.writeHead(answer.statusCode!));
      });
      outgoing.on('close', () => onward.destroy());
      incoming.pipe(onward.on('error', () => outgoing.destroy()));
    });
  const players: Player[] = await Promise.all(
    group.members.map(async (member, index) => ({
      id: expected.voters[index]!,
      name: member.name,
      at: await relay(member.at),
      freeze: () => freeze(member),
    })),
  );
  const { at } = group.members[expected.voters.indexOf(expected.leader)]!;
  const learners = async () => {
    const { members } = await post<{ members: { ID: string; isLearner?: true }[] }>(
      at,
      'cluster/member/list',
    );
    return members.flatMap(({ ID, isLearner }) => (isLearner ? ID : []));
  };
  onTestFinished(async () => {
    for (const ID of await learners()) await post(at, 'cluster/member/remove', { ID });
  });
  const vacant = await serve((_, response) => response.destroy());
  return {
    vacantUrl: `http://${vacant.host}:${vacant.port}`,
    learners: async () => (await learners()).map((id) => BigInt(id).toString(16)),
    expected,
    leader: players.find(({ id }) => id === expected.leader)!,
    followers: players.filter(({ id }) => id !== expected.leader) as [Player, Player],
    changes: () => changes,
    loseAnswers: () => {
      losesAnswers = true;
    },
    ledBy: (id) => waitFor(`${id} leads`, async () => (await agreementOf(group)).leader === id),
  };
};
