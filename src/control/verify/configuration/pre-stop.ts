// SPDX-License-Identifier: Apache-2.0
/** Estimates how long a preStop hook takes. Only its sleeps can be known from a manifest. */
import { at, countAt, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';

const SECONDS: Readonly<Record<string, number>> = { '': 1, s: 1, m: 60, h: 3_600 };
const COMMENT = /(?<!\S)#.*/g;
const VARIABLE = /\$(?:\{(\w+)\}|(\w+))/g;
/** Not one that `&` sends to the background. */
const SLEEP = /(?<![\w-])sleep\s+(\d+(?:\.\d+)?)([smh]?)(?![\w.]|[ \t]*&(?![&>]))/g;
const ALTERNATIVE = /\b(?:else|elif)\b|;;|\|\|/;

const sleepsIn = (script: string): number =>
  [...script.matchAll(SLEEP)].reduce(
    (sum, [, amount, unit = '']) => sum + Number(amount) * (SECONDS[unit] ?? 1),
    0,
  );

/** Returns the seconds of a container's `sleep` action, or of the calls of sleep(1) in the longest branch of its command. */
export const preStopSeconds = (container: unknown): number => {
  const hook = at(container, 'lifecycle', 'preStop');
  const valueNamed = (name: unknown): string =>
    textAt(
      listAt(container, 'env').findLast((each) => at(each, 'name') === name),
      'value',
    );
  const script = listAt(hook, 'exec', 'command')
    .filter((word) => typeof word !== 'object')
    .join(' ')
    .replaceAll(COMMENT, '')
    .replaceAll(VARIABLE, (_, braced, plain) => valueNamed(braced ?? plain) || '?')
    .replaceAll(/["']/g, '');
  const longest = script.split(ALTERNATIVE).reduce((most, x) => Math.max(most, sleepsIn(x)), 0);
  return Math.ceil(countAt(hook, 0, 'sleep', 'seconds') + longest);
};
