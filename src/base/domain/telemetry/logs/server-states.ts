// SPDX-License-Identifier: Apache-2.0
/**
 * Servers announce some states only once, such as a pause, and then log nothing while their clients wait. Such a state
 * holds from the line that begins it until a line that ends it.
 */
import type { ErrorClass } from '../../diagnosis/fault.ts';

interface ServerState {
  readonly errorClass: ErrorClass;
  readonly begins: RegExp;
  readonly ends: RegExp;
}

const STATES: readonly ServerState[] = [
  // PgBouncer
  {
    errorClass: 'ServerState',
    begins: /\b(?:PAUSE|KILL|SUSPEND)\b.{0,70} command issued/,
    ends: /\bRESUME\b.{0,70} issued/,
  },
  {
    errorClass: 'ServerState',
    begins: /\bDISABLE\b.{0,70} command issued/,
    ends: /\bENABLE\b.{0,70} issued/,
  },
  // HAProxy. With a reason in brackets, it has only lost the address of the server.
  {
    errorClass: 'ServerState',
    begins: /is going DOWN for maintenance(?! \()|enters drain state/,
    ends: /\bServer \S+ .{0,80}\bis UP/,
  },
  {
    errorClass: 'Unreachable',
    begins: /\bbackend \S+ has no server available/,
    ends: /\bServer \S+ .{0,80}\bis UP/,
  },
  // RabbitMQ blocks its publishers.
  {
    errorClass: 'OutOfMemory',
    begins: /memory resource limit alarm set/,
    ends: /memory resource limit alarm cleared/,
  },
  {
    errorClass: 'NoSpace',
    begins: /disk resource limit alarm set/,
    ends: /disk resource limit alarm cleared/,
  },
  // MySQL and MariaDB repeat it every ten minutes.
  { errorClass: 'NoSpace', begins: /Disk is full writing/, ends: /ready for connections/ },
  // MongoDB, and a script in Redis.
  {
    errorClass: 'Locked',
    begins: /is (?:now )?locked and (?:no writes|will not)/,
    ends: /is now unlocked/,
  },
  { errorClass: 'Locked', begins: /slow script detected/i, ends: /script killed by user/i },
  {
    errorClass: 'ServerState',
    begins:
      /\b(?:enter(?:ing|ed)|enabl(?:ing|ed)) maintenance mode|\bmaintenance mode (?:is )?(?:enabled|activated)/i,
    ends: /\b(?:leaving|left|exit(?:ing|ed)|disabl(?:ing|ed)) maintenance mode|\bmaintenance mode (?:is )?(?:disabled|deactivated)/i,
  },
];

/** Returns the last message that began each state, unless a later one has ended it. */
export const lastingStates = <Message extends { readonly text: string }>(
  messages: readonly Message[],
): readonly (Message & { readonly errorClass: ErrorClass })[] =>
  STATES.flatMap(({ errorClass, begins, ends }) => {
    const index = messages.findLastIndex(({ text }) => begins.test(text));
    const message = messages[index];
    if (message === undefined) return [];
    const hasEnded = messages.slice(index + 1).some(({ text }) => ends.test(text));
    return hasEnded ? [] : { ...message, errorClass };
  });
