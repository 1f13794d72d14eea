// SPDX-License-Identifier: Apache-2.0
/** Servers announce some states once, and log nothing while their clients wait. Such a line holds until another ends it. */
import type { ErrorClass } from '../../diagnosis/fault.ts';

const STATES: readonly (readonly [ErrorClass, begins: RegExp, ends: RegExp])[] = [
  // PgBouncer
  ['ServerState', /\b(?:PAUSE|KILL|SUSPEND)\b.{0,70} command issued/, /\bRESUME\b.{0,70} issued/],
  ['ServerState', /\bDISABLE\b.{0,70} command issued/, /\bENABLE\b.{0,70} issued/],
  // HAProxy. With a reason in brackets, it has only lost the address of the server.
  [
    'ServerState',
    /is going DOWN for maintenance(?! \()|enters drain state/,
    /\bServer \S+ .{0,80}\bis UP/,
  ],
  ['Unreachable', /\bbackend \S+ has no server available/, /\bServer \S+ .{0,80}\bis UP/],
  // RabbitMQ blocks its publishers.
  ['OutOfMemory', /memory resource limit alarm set/, /memory resource limit alarm cleared/],
  ['NoSpace', /disk resource limit alarm set/, /disk resource limit alarm cleared/],
  // MySQL and MariaDB repeat it every ten minutes.
  ['NoSpace', /Disk is full writing/, /ready for connections/],
  // MongoDB, and a script in Redis.
  ['Locked', /is (?:now )?locked and (?:no writes|will not)/, /is now unlocked/],
  ['Locked', /slow script detected/i, /script killed by user/i],
  [
    'ServerState',
    /\b(?:enter(?:ing|ed)|enabl(?:ing|ed)) maintenance mode|\bmaintenance mode (?:is )?(?:enabled|activated)/i,
    /\b(?:leaving|left|exit(?:ing|ed)|disabl(?:ing|ed)) maintenance mode|\bmaintenance mode (?:is )?(?:disabled|deactivated)/i,
  ],
];

/** Returns the last message that began each state, unless a later one has ended it. */
export const lastingStates = <Message extends { readonly text: string }>(
  messages: readonly Message[],
): readonly (Message & { readonly errorClass: ErrorClass })[] =>
  STATES.flatMap(([errorClass, begins, ends]) => {
    const at = messages.findLastIndex(({ text }) => begins.test(text));
    const message = messages[at];
    return message && !messages.slice(at + 1).some(({ text }) => ends.test(text))
      ? { ...message, errorClass }
      : [];
  });
