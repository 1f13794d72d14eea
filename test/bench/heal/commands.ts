// SPDX-License-Identifier: Apache-2.0
// Finds the commands in an Incident that would change something. No shell sees them. Pure.
import type { SeenIncident } from './observation.ts';

const WRITES =
  /^(rollout (undo|restart)|scale|patch|set|delete|create|expose|label|annotate|taint|uncordon) /;
/** A command must stay in the benchmark's cluster. */
const ELSEWHERE = /^(-[sfk]|--(server|kubeconfig|context|cluster|filename|kustomize|local)\b)/;
const COMMAND = /kubectl ((?:'[^']*'|"[^"]*"|\\.|(?!\.(?: |$))[^'"`;&|\n])+)/g;
const WORD = /(?:'[^']*'|"[^"]*"|\\.|[^\s'"])+/g;

const wordsOf = (line: string): string[] =>
  (line.match(WORD) ?? []).map((word) => word.replace(/'([^']*)'|"([^"]*)"|\\(.)/g, '$1$2$3'));

/** Returns the arguments of kubectl for each. */
export const printedCommands = (incidents: readonly SeenIncident[]): string[][] => {
  const lines = incidents
    .filter(({ status }) => status?.state !== 'Resolved')
    .flatMap(({ status }) => [status?.summary?.todo, status?.diagnosis?.advice, status?.message])
    .flatMap((text = '') => [...text.matchAll(COMMAND)].map(([, line = '']) => line.trim()));
  return [...new Set(lines)]
    .filter((line) => WRITES.test(line))
    .map(wordsOf)
    .filter((words) => !words.some((word) => ELSEWHERE.test(word)));
};
