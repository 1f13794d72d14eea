// SPDX-License-Identifier: Apache-2.0
// Finds out whether a server would accept what a Sentinel sends in a failover, without running any of it. A Sentinel
// sends these commands in a transaction and ignores the replies, so a single rejected one silently voids them all.
import type { Command, Conversation } from './connection.ts';

/** Invalid on purpose. A server looks a command up before it checks arguments or permissions, so any login can ask. */
const INVALID_CALLS: readonly Command[] = [
  ['CONFIG'],
  ['SLAVEOF'],
  ['CLIENT'],
  ['MULTI', '?'],
  ['EXEC', '?'],
];
const INVALID_FAILOVER: Command = ['FAILOVER', '?'];

/** What a coordinated failover sends, for `ACL DRYRUN`. */
const CALLS: Readonly<Record<string, Command>> = {
  'CONFIG REWRITE': ['CONFIG', 'REWRITE'],
  SLAVEOF: ['SLAVEOF', 'NO', 'ONE'],
  'CLIENT KILL': ['CLIENT', 'KILL', 'TYPE', 'normal'],
  'CLIENT PAUSE': ['CLIENT', 'PAUSE', '0', 'WRITE'],
  'CLIENT UNPAUSE': ['CLIENT', 'UNPAUSE'],
  MULTI: ['MULTI'],
  EXEC: ['EXEC'],
  FAILOVER: ['FAILOVER'],
};

export interface FailoverCommands {
  /** Of the server. Commands are renamed only at its start. */
  readonly runId: string;
  /** Renamed or disabled. No command shows whether the Sentinels know a new name. */
  readonly unknown: readonly string[];
  /** Denied to the Sentinels' user, as far as our login may ask. `null`: the check did not finish. */
  readonly denied: readonly string[] | null;
}

/** Whether a program has `SENTINEL FAILOVER ... COORDINATED`. */
export const coordinates = (program?: { readonly name: string; readonly major: number }): boolean =>
  program?.name === 'valkey' && program.major >= 9;

export const unknownCommands = async (
  { send }: Conversation,
  isCoordinated: boolean,
): Promise<readonly string[]> => {
  const calls = isCoordinated ? [...INVALID_CALLS, INVALID_FAILOVER] : INVALID_CALLS;
  const isUnknown = (await send(...calls)).map(
    (reply) => reply instanceof Error && reply.message.startsWith('ERR unknown command'),
  );
  return calls.flatMap(([name], at) => (isUnknown[at] ? name : []));
};

/** Only for a server that `coordinates`: no other can find a connection by its name. */
export const deniedCommands = async (
  { send }: Conversation,
  sentinelId: string,
  ownUser: string,
): Promise<FailoverCommands['denied']> => {
  const [connection] = await send([
    'CLIENT',
    'LIST',
    'NAME',
    `sentinel-${sentinelId.slice(0, 8)}-cmd`,
  ]);
  const isHidden = typeof connection !== 'string';
  // The default user is probably the Sentinels' too. The limits of another say nothing about theirs.
  if (isHidden && ownUser !== 'default') return [];
  const user = isHidden ? ownUser : / user=(\S+)/.exec(connection)?.[1];
  if (user === undefined) return null;
  const replies = await send(
    ...Object.values(CALLS).map((call): Command => ['ACL', 'DRYRUN', user, ...call]),
  );
  return Object.keys(CALLS).filter(
    (_, at) => typeof replies[at] === 'string' && replies[at] !== 'OK',
  );
};
