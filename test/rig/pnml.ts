// SPDX-License-Identifier: Apache-2.0
// Reads the PNML of the Model Checking Contest and of our export. It is no XML parser.
import type { Net } from '../../src/offline/nets/net.ts';

/** Reads a place/transition net. */
export const readPnml = (xml: string): Net => {
  const elements = (tag: string) =>
    [...xml.matchAll(new RegExp(`<${tag}\\s([^>]*?)(?:/>|>(.*?)</${tag}>)`, 'gs'))].map(
      ([, head, body]) => ({
        attribute: (name: string) => new RegExp(`\\b${name}="([^"]*)"`).exec(head!)![1]!,
        label: (label: string) =>
          new RegExp(`<${label}>.*?<text>([^<]*)`, 's')
            .exec(body ?? '')?.[1]
            ?.replaceAll(/&#(\d+);/g, (_, code) => String.fromCharCode(Number(code))),
      }),
    );
  const places = elements('place');
  const indexes = new Map(places.map(({ attribute }, index) => [attribute('id'), index]));
  const transitions = new Map(
    elements('transition').map(({ attribute, label }) => [
      attribute('id'),
      {
        name: label('name') ?? '',
        takes: new Map<number, number>(),
        gives: new Map<number, number>(),
      },
    ]),
  );
  for (const { attribute, label } of elements('arc')) {
    const [source, target] = [attribute('source'), attribute('target')];
    const weight = Number(label('inscription') ?? 1);
    transitions.get(target)?.takes.set(indexes.get(source)!, weight);
    transitions.get(source)?.gives.set(indexes.get(target)!, weight);
  }
  return {
    places: places.map(({ label }) => ({
      name: label('name') ?? '',
      tokens: Number(label('initialMarking') ?? 0),
    })),
    transitions: [...transitions.values()],
  };
};
