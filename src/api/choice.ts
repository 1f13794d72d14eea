// SPDX-License-Identifier: Apache-2.0
/**
 * The choice of one plug-in in a policy: a field for each registered one, of which exactly one is set.
 * Name and parameters come from the plug-in's own definition, so that a new one edits nothing here.
 */
import type { z } from 'zod';
import { ruled } from './rule.ts';

/** What a policy's schema needs to know of a plug-in. */
export interface Choosable {
  /** API name, for example `MemoryLeak`; its field is the camel case of it. */
  readonly id: string;
  /**
   * Schema of its field, with a description. It has no defaults: the API server would write them into
   * stored objects, and nobody could tell any more what a person left out.
   */
  readonly params: z.ZodType;
}

/** What was chosen, with its parameters as the policy gives them: only the plug-in reads them. */
export interface Chosen {
  /** API name; one that this process may not have. */
  readonly type: string;
  readonly params: unknown;
}

/** Name of the field of a plug-in: `memoryLeak` for `MemoryLeak`. */
export const fieldOf = (id: string): string => `${id.charAt(0).toLowerCase()}${id.slice(1)}`;

/** Otherwise server-side apply cannot remove the last parameter: it turns `{}` into `null`, which is invalid. */
const ATOMIC = { 'x-kubernetes-map-type': 'atomic' };

/** Makes the optional fields of a choice. */
export const choiceFields = (
  choosable: readonly Choosable[],
): Readonly<Record<string, z.ZodOptional>> =>
  Object.fromEntries(
    choosable.map(({ id, params }) => [fieldOf(id), params.optional().meta(ATOMIC)]),
  );

const listed = (names: readonly string[]): string => {
  const quoted = names.map((name) => `\`${name}\``);
  const last = quoted.pop() ?? '';
  return quoted.length === 0 ? last : `${quoted.join(', ')} or ${last}`;
};

/**
 * Adds the rule that exactly one of some optional fields is set.
 * @param what what each of them is, for the sentence: `detector`
 * @param usual the one that most people mean
 */
export const exactlyOne = <S extends z.ZodType<Readonly<Record<string, unknown>>>>(
  schema: S,
  what: string,
  fields: readonly string[],
  usual = fields[0],
): S =>
  ruled(schema, {
    cel: `[${fields.map((name) => `has(self.${name})`).join(', ')}].filter(isSet, isSet).size() == 1`,
    holds: (value) => fields.filter((name) => value[name] !== undefined).length === 1,
    // The API server drops a field with nothing behind its colon before it looks.
    message: `must have exactly one ${what}: ${listed(fields)}; without settings write \`${usual}: {}\``,
  });

/**
 * Finds the field that is set, of all that may name a plug-in. The API server takes exactly one. Where
 * another version has written something that this one takes for a second, nobody here can tell what
 * both mean together: the answer is a name that no plug-in has.
 */
export const chosenField = (
  fields: Readonly<Record<string, unknown>>,
): { readonly field: string; readonly params: unknown } => {
  const set = Object.entries(fields).filter(([, value]) => value !== undefined);
  return { field: set.map(([name]) => name).join(' and '), params: set[0]?.[1] };
};
