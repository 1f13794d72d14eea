// SPDX-License-Identifier: Apache-2.0
// What moves the clients of a replaced primary. They reconnect by asking a Sentinel, and one that is cut off with that
// primary would send them back. So it is first given the message that it would get at the end of the partition: the
// hello of a Sentinel of the majority. It accepts only a higher epoch, so a late one does no harm and none is undone.
// It may then demote the replaced primary, as it would at the end of the partition. Where a sidecar could react to
// that, no hello is sent: see sidecars.ts.
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { Process } from '../../../../kubernetes/objects/stores/sentinel-layout.ts';
import type { DataRisk } from '../../../../theory/replication/probe.ts';
import type { MemberPod } from '../replication.ts';
import { begin, type Call, errorCode, talkTo } from './answers.ts';
import type { Command } from './connection.ts';
import type { Members } from './members.ts';
import { helloObstacleOf, withoutHelloRisk } from './sidecars.ts';
import { agreementOf, primaryIn } from './votes.ts';

const HELLO = '__sentinel__:hello';

/** As in the Sentinels' own failover. Replicas keep their connections. */
export const KILL_CLIENTS: readonly Command[] = [
  ['CLIENT', 'KILL', 'TYPE', 'normal'],
  ['CLIENT', 'KILL', 'TYPE', 'pubsub'],
];

/** Lists the Sentinels that have missed the last failover, each with the message that tells it. Pure. */
export const missedHellos = (members: Members): readonly { pod: string; hello: Command }[] => {
  const { authority, majority } = agreementOf(members);
  if (authority.kind !== 'named') return [];
  const source = majority.find(({ epoch }) => BigInt(epoch) === authority.term);
  if (source === undefined) return [];
  const { host, port } = primaryIn(source);
  const outside = members.names.length - majority.length;
  return members.views.flatMap(({ pod, name, epoch, quorum, peers }) => {
    const sender = peers.find((peer) => majority.some((view) => view.pod === members.podOf(peer)));
    // Sentinels that cannot reach the new primary, and make a quorum, would start a failover when the partition ends.
    if (BigInt(epoch) >= authority.term || outside >= quorum || !sender?.runId) return [];
    const fields = [
      sender.host,
      sender.port,
      sender.runId,
      source.epoch,
      name,
      host,
      port,
      source.epoch,
    ];
    return { pod, hello: ['PUBLISH', HELLO, fields.join()] as const };
  });
};

/** Invalid on purpose: permissions are checked before arguments, and a Sentinel ignores a hello that it cannot parse. */
const NEEDS: Readonly<Record<Process, DataRisk & { readonly trial: Command }>> = {
  server: {
    trial: ['CLIENT', 'KILL', 'TYPE', '?'],
    setting: 'CLIENT KILL',
    message:
      "Homeostat may not run it, so a replaced primary is fenced, but its clients stay connected and fail until the partition ends. Add `+client|kill` to the user's ACL on every server, and do not rename CLIENT.",
  },
  sentinel: {
    trial: ['PUBLISH', HELLO, '?'],
    setting: 'PUBLISH',
    message: `Homeostat may not run it, so a Sentinel that is cut off sends clients back to a replaced primary. Add \`+publish &${HELLO}\` to the user's ACL on every Sentinel.`,
  },
};

/** Each trial counts as an error in the server's statistics. */
const RECHECK_MS = 60_000;

/** Finds out whether the login may move clients, before a partition does. */
export class DisconnectPermissions {
  /** By pod and process. */
  readonly #known = new Map<string, { readonly atMs: UnixMs; readonly isDenied: boolean }>();

  async risks(call: Call): Promise<readonly DataRisk[]> {
    if (!call.group.disconnectsClients) return [];
    const obstacle = helloObstacleOf(call.group);
    const needed: readonly Process[] = obstacle === undefined ? ['server', 'sentinel'] : ['server'];
    const risks = await Promise.all(
      needed.map(async (process) => {
        const denied = await Promise.all(
          call.group.pods.map((pod) => this.#isDenied(call, pod, process)),
        );
        const { setting, message } = NEEDS[process];
        return denied.includes(true) ? [{ setting, message }] : [];
      }),
    );
    return obstacle === undefined ? risks.flat() : [...risks.flat(), withoutHelloRisk(obstacle)];
  }

  async #isDenied(call: Call, pod: MemberPod, process: Process): Promise<boolean> {
    const [key, atMs] = [`${pod.name}/${process}`, call.group.nowMs];
    const known = this.#known.get(key);
    if (known !== undefined && atMs - known.atMs < RECHECK_MS) return known.isDenied;
    const own = { ...call, signal: AbortSignal.any([call.signal]) };
    const outcome = await talkTo(own, pod, process, async (conversation) => {
      const {
        replies: [reply],
      } = await begin(conversation, process, call.access, [NEEDS[process].trial]);
      return errorCode(reply) === 'NOPERM' || /ERR unknown command/.test(String(reply));
    });
    if (outcome.kind !== 'ok') return known?.isDenied ?? false;
    this.#known.set(key, { atMs, isDenied: outcome.value });
    return outcome.value;
  }
}
