// SPDX-License-Identifier: Apache-2.0
/** Writes a net in the Petri Net Markup Language (ISO/IEC 15909-2), which other tools read. */
import type { Net } from './net.ts';

const GRAMMAR = 'http://www.pnml.org/version-2009/grammar';

/** XML has no way to write most control characters. */
const label = (tag: string, value: string | number): string => {
  const text = String(value)
    .replaceAll(/\p{C}/gu, ' ')
    .replaceAll(/[&<>]/g, (found) => `&#${found.charCodeAt(0)};`);
  return `<${tag}><text>${text}</text></${tag}>`;
};

export const pnmlOf = ({ places, transitions }: Net, name: string): string => {
  const arc = (source: string, target: string, weight: number): string =>
    `<arc id="${source}-${target}" source="${source}" target="${target}">${label('inscription', weight)}</arc>`;
  const nodes = [
    ...places.map(
      (place, index) =>
        `<place id="p${index}">${label('name', place.name)}${label('initialMarking', place.tokens)}</place>`,
    ),
    ...transitions.flatMap((transition, index) => [
      `<transition id="t${index}">${label('name', transition.name)}</transition>`,
      ...[...transition.takes].map(([place, weight]) => arc(`p${place}`, `t${index}`, weight)),
      ...[...transition.gives].map(([place, weight]) => arc(`t${index}`, `p${place}`, weight)),
    ]),
  ];
  return `<?xml version="1.0" encoding="UTF-8"?>
<pnml xmlns="${GRAMMAR}/pnml">
  <net id="net" type="${GRAMMAR}/ptnet">
    ${label('name', name)}
    <page id="page">
${nodes.map((node) => `      ${node}\n`).join('')}    </page>
  </net>
</pnml>
`;
};
