// SPDX-License-Identifier: Apache-2.0
/** Which images a pod really runs. They are kept as one short text, because every watched pod has them. */
import type { PodFacts } from '../../base/domain/actions/healing.ts';
import { at, listAt, textAt } from './raw-json.ts';

export interface RunningImage {
  readonly container: string;
  /** The last part of its name, with the tag. */
  readonly image: string;
  readonly digest: string;
}

/** Runtimes and mirrors differ in what they put before the digest. */
const shortDigest = (reference: string): string | undefined => {
  const hex = /(?:^|[@/])sha\d+:([\da-f]+)$/.exec(reference)?.[1];
  return hex && hex.length > 16 ? `${hex.slice(0, 12)}..${hex.slice(-4)}` : hex;
};

const lineOf = (spec: unknown, statuses: readonly unknown[]): readonly string[] => {
  const [name, image] = [textAt(spec, 'name'), textAt(spec, 'image')];
  const id = textAt(
    statuses.find((each) => at(each, 'name') === name),
    'imageID',
  );
  // A pinned image cannot move, whichever of its digests a node reports.
  const digest = id && (shortDigest(image) ?? shortDigest(id));
  const short = image
    .slice(image.lastIndexOf('/') + 1)
    .replace(/[@\s].*/s, '')
    .slice(0, 128);
  return digest ? [`${name} ${short} ${digest}`] : [];
};

/** Computes them for a whole pod, or returns what a trimmed one carries. */
export const imagesOf = (pod: unknown): Pick<PodFacts, 'images'> => {
  const images =
    textAt(pod, 'images') ||
    ['container', 'initContainer']
      .flatMap((field) =>
        listAt(pod, 'spec', `${field}s`).flatMap((spec) =>
          lineOf(spec, listAt(pod, 'status', `${field}Statuses`)),
        ),
      )
      .join('\n');
  return images === '' ? {} : { images };
};

export const runningImages = ({ images }: Pick<PodFacts, 'images'>): readonly RunningImage[] =>
  (images?.split('\n') ?? []).map((line) => {
    const [container = '', image = '', digest = ''] = line.split(' ');
    return { container, image, digest };
  });
