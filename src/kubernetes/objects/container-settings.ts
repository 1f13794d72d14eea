// SPDX-License-Identifier: Apache-2.0
/** The environment and command line of a container, as far as its manifest shows them. Nothing here may be stored: values can be secrets. */
import { parseQuantity } from '../../base/domain/text/quantity-text.ts';
import { at, listAt, textAt } from './raw-json.ts';

/** What a process is started with. */
export interface ContainerSettings {
  /** A value that comes from a ConfigMap or a Secret is missing. */
  readonly variables: ReadonlyMap<string, string>;
  /** The words of `command` and `args`, with those of a shell script among them. */
  readonly words: readonly string[];
}

/** References can nest, so a manifest could otherwise expand to gigabytes. */
const MAX_EXPANDED_CHARS = 65_536;
/** `$(NAME)` of Kubernetes, and `$NAME`, `${NAME}` and `${NAME:-default}` of a shell. */
const REFERENCE = /\$(?:\(\w+\)|\w+|\{\w+(?::?-[^}$]*)?\})/g;
const ASSIGNMENT = /^([A-Za-z_]\w*)=(.*)$/s;
const COMMENT = /^[ \t]*#.*/gm;
/** A word of a shell script, in which quotes keep spaces. */
const SHELL_WORD = /(?:"[^"]*"|'[^']*'|[^\s"';&|])+/g;

/** Splits a list of options. */
export const wordsOf = (text = ''): readonly string[] => text.match(/[^\s"']+/g) ?? [];

/** The value that the downward API gives for a memory request or limit. */
const resourceValue = (reference: unknown, own: unknown, spec: unknown): string | undefined => {
  const [kind = '', resource] = textAt(reference, 'resource').split('.');
  if (resource !== 'memory') return undefined;
  const name = textAt(reference, 'containerName');
  const container = listAt(spec, 'containers').find((each) => at(each, 'name') === name) ?? own;
  const bytes = parseQuantity(String(at(container, 'resources', kind, resource)));
  const divisor = parseQuantity(String(at(reference, 'divisor'))) || 1;
  return bytes === null ? undefined : String(Math.ceil(bytes / divisor));
};

/** Resolves the variables and the command line of a container of the pod with this `spec`. */
export const containerSettings = (container: unknown, spec: unknown): ContainerSettings => {
  const variables = new Map<string, string>();
  let budget = MAX_EXPANDED_CHARS;
  const expand = (text: string): string =>
    text.replace(REFERENCE, (reference) => {
      const [, name = '', fallback = ''] = /(\w+)(?::?-([^}]*))?/.exec(reference) ?? [];
      const value = variables.get(name) ?? fallback;
      budget -= value.length;
      return budget < 0 ? '' : value;
    });
  for (const each of listAt(container, 'env')) {
    const source = at(each, 'valueFrom');
    const value =
      source === undefined
        ? expand(textAt(each, 'value'))
        : resourceValue(at(source, 'resourceFieldRef'), container, spec);
    if (value === undefined) variables.delete(textAt(each, 'name'));
    else variables.set(textAt(each, 'name'), value);
  }
  const words = [...listAt(container, 'command'), ...listAt(container, 'args')]
    .map((each) => String(each).slice(0, MAX_EXPANDED_CHARS).replace(COMMENT, ''))
    .flatMap((each) => each.match(SHELL_WORD) ?? [])
    .flatMap((word) => {
      const text = expand(word.replaceAll(/["']/g, ''));
      const [, name, value = ''] = ASSIGNMENT.exec(text) ?? [];
      if (name === undefined) return wordsOf(text);
      variables.set(name, value);
      return [];
    });
  return { variables, words };
};
