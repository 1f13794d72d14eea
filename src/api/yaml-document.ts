// SPDX-License-Identifier: Apache-2.0
import { type Document, LineCounter, parseDocument, visit } from 'yaml';
import { type YamlFault, yamlFaultText } from '../base/domain/text/yaml-fault.ts';
import { firstPasteFault } from './pasted-text.ts';

/** Finds what keeps a document from being read: also an alias without its anchor or inside it, which the parser lets pass. */
export const firstYamlFault = (document: Document, lines: LineCounter): YamlFault | undefined => {
  let fault: YamlFault | undefined = document.errors[0];
  visit(document, {
    Alias: (_, alias, ancestors) => {
      if (fault !== undefined) return;
      const anchor = alias.resolve(document);
      if (anchor !== undefined && !ancestors.includes(anchor)) return;
      const code = anchor === undefined ? 'BAD_ALIAS' : 'CIRCULAR_ALIAS';
      fault = { code, linePos: [lines.linePos(alias.range?.[0] ?? 0)] };
    },
  });
  return fault;
};

/** CR alone ends a line in YAML and for kubectl, but not for our parser. */
export const withLineFeeds = (text: string): string => text.replace(/\r(?!\n)/g, '\n');

/**
 * Parses a configuration file with one document. `pasted` names a character that a paste left in it: if the content is
 * invalid, that is the likely cause.
 * @throws an error that says where and why it is no YAML, without quoting it
 */
export const parseConfigFile = (
  saved: string,
): { readonly document: Document; readonly pasted: string | undefined } => {
  const text = withLineFeeds(saved);
  const lineCounter = new LineCounter();
  const document = parseDocument(text, { lineCounter });
  const found = firstPasteFault(document, text);
  const pasted = found && `line ${lineCounter.linePos(found.offset).line} ${found.message}`;
  const fault = firstYamlFault(document, lineCounter);
  if (fault !== undefined)
    throw new Error(pasted === undefined ? yamlFaultText(fault) : `is not valid YAML: ${pasted}`);
  return { document, pasted };
};
