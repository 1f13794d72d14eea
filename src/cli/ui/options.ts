// SPDX-License-Identifier: Apache-2.0
/** The flags that `ui`, `demo --ui`, `backtest --ui` and `mcp` share. */

import { DEFAULT_PLACE } from '../defaults.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Asked } from '../subcommand.ts';

/** The flags, as a subcommand declares them. */
export const CONSOLE_OPTIONS = [
  ['--port <number>', 'port of the console on 127.0.0.1 (default: any free one)'],
  [
    '--trace-url <template>',
    'link traces to your trace UI, such as https://jaeger.example.com/trace/{traceId}',
  ],
] as const;

/** The flags of a subcommand that can show a recording. */
export const RECORDING_OPTIONS = [
  ['--ui', 'serve the web console on the replay, instead of printing a report'],
  ...CONSOLE_OPTIONS,
] as const;

/** Returns whether `--ui` is set. @throws Failure if only flags that need it are */
export const wantsConsole = ({ options }: Asked): boolean => {
  if (options['ui'] === undefined && (options['port'] ?? options['traceUrl']) !== undefined)
    throw new Failure(EXIT.usage, '--port and --trace-url need --ui');
  return options['ui'] === true;
};

/** The values of {@link CONSOLE_OPTIONS}. */
export interface ConsoleOptions {
  readonly port: number;
  readonly traceUrl: string | null;
}

/** Returns whether a text is a URL that a browser may follow. */
const isWebUrl = (text: string): boolean => /^https?:\/\//i.test(text) && URL.canParse(text);

/** Reads the flags. @throws Failure */
export const consoleOptionsOf = ({ options }: Pick<Asked, 'options'>): ConsoleOptions => {
  const port = String(options['port'] ?? 0);
  if (!/^\d+$/.test(port) || Number(port) > 65_535)
    throw new Failure(EXIT.usage, `--port must be a number from 0 to 65535, not ${port}`);
  const traceUrl = options['traceUrl'] === undefined ? null : String(options['traceUrl']);
  if (traceUrl !== null && !(isWebUrl(traceUrl) && /^[^/]+\/\/[^/]+\/.*\{traceId\}/.test(traceUrl)))
    throw new Failure(
      EXIT.usage,
      `--trace-url must be an http or https URL with {traceId} in its path or query, not ${traceUrl}`,
    );
  return { port: Number(port), traceUrl };
};

/** The flags that say where the operator is. */
export const OPERATOR_OPTIONS = [
  [
    '--operator <namespace>',
    `namespace of the operator, or as --operator-url (default: ${DEFAULT_PLACE})`,
  ],
  ['--operator-url <url>', 'URL of the query port of an operator that runs outside the cluster'],
] as const;

/** The values of {@link OPERATOR_OPTIONS}. */
export interface OperatorOptions {
  readonly operatorNamespace: string;
  readonly operatorUrl: string | null;
}

/** Reads the flags. @throws Failure */
export const operatorOptionsOf = ({ options }: Pick<Asked, 'options'>): OperatorOptions => {
  const place = String(options['operator'] ?? DEFAULT_PLACE);
  const given = options['operatorUrl'] ?? (isWebUrl(place) ? place : null);
  const operatorUrl = given === null ? null : String(given);
  if (operatorUrl !== null && !isWebUrl(operatorUrl))
    throw new Failure(
      EXIT.usage,
      `--operator-url must be an http or https URL, not ${operatorUrl}`,
    );
  if (isWebUrl(place) && place !== operatorUrl)
    throw new Failure(
      EXIT.usage,
      '--operator and --operator-url name different URLs: use one of them',
    );
  return { operatorNamespace: isWebUrl(place) ? DEFAULT_PLACE : place, operatorUrl };
};
