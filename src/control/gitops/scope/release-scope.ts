// SPDX-License-Identifier: Apache-2.0
/**
 * Divides the commits of a release into what a revert may take back, and what belongs to others. The application's
 * directory is not enough for that: a bot commits many images at once, and one Kustomization may serve many teams.
 */
import { MAX_RESTORED_FILES, type ReleaseFile } from '../../../api/incident-source.ts';
import { type CommitRange, isInPath, type KnownRelease } from '../commit-range.ts';
import type { GitCommit, GitRepository } from '../git-host.ts';
import { type Finding, findingOf, NOTHING, type Subject } from './file-owner.ts';
import { isShared, type Neighbourhood, placementOf } from './neighbours.ts';

/** The most files outside the application's directory in which the change is looked for. */
const MAX_OUTSIDE = 20;

interface Inspected extends Finding {
  readonly path: string;
  readonly isInside: boolean;
  readonly isUnreadable?: boolean;
  /** The lines that the commit wrote. */
  readonly written?: readonly string[];
}

/** A commit that may have caused the bad template. */
export interface Suspect {
  readonly commit: GitCommit;
  readonly files: readonly ReleaseFile[];
  /** The lines that it wrote in the files that account for the bad template. */
  readonly written: readonly string[];
}

interface Reading {
  readonly repository: GitRepository;
  readonly release: KnownRelease;
  readonly subject: Subject;
}

const placed = ({ release, subject }: Reading, path: string) => {
  const isBelow = release.path !== undefined && isInPath(release, path);
  return placementOf(isBelow ? path.slice(`${release.path}/`.length) : path, subject);
};

const inspect = async (
  reading: Reading,
  { sha, parent }: GitCommit,
  path: string,
): Promise<Inspected> => {
  const { repository, release, subject } = reading;
  const file = { path, isInside: isInPath(release, path) };
  const placement = placed(reading, path);
  if (placement.isElsewhere) return { ...file, ...NOTHING, others: ['another namespace'] };
  const unreadable = { ...file, ...NOTHING, isUnreadable: true };
  const [old, now] = [await repository.file(parent ?? sha, path), await repository.file(sha, path)];
  if (old === 'unreadable' || now === 'unreadable') return unreadable;
  const [before = '', after = ''] = [old, now].map((each) =>
    Buffer.from(each?.base64 ?? '', 'base64').toString(),
  );
  const found = findingOf(before, after, subject, placement);
  if (found === null) return unreadable;
  const previous = new Set(before.split('\n'));
  const written = after.split('\n').filter((line) => !previous.has(line));
  return { ...file, ...found, written, isStructural: found.isStructural || old === null };
};

const isForeign = ({ others, isOwn, isInside }: Inspected): boolean =>
  !isOwn && (others.length > 0 || !isInside);

/** Says why a file that the revert needs cannot be taken back for this workload alone; `null` if it can. */
const sharing = (file: Inspected, all: readonly Inspected[], hasTeams: boolean): string | null => {
  if (file.others.length > 0) return `also changes ${file.others.slice(0, 3).join(', ')}`;
  if (!file.isInside)
    return "is outside the application's directory, so other applications may use it";
  if (file.isUnreadable) return 'is too large to compare, or is not a regular file';
  if (hasTeams && !file.isCertain) return 'may apply to other workloads of the application';
  const left = all.filter(isForeign);
  const neighbour = left.find(({ isInside }) => isInside);
  if (!file.isOwn && neighbour !== undefined)
    return `may belong to the change of ${neighbour.path}`;
  const manifest = left.find(({ path }) => /\.ya?ml$/.test(path));
  return file.isStructural && manifest !== undefined
    ? `may be needed by the change of ${manifest.path}`
    : null;
};

const suspectOf = (commit: GitCommit, all: readonly Inspected[], hasTeams: boolean): Suspect => ({
  commit,
  written: all.flatMap(({ isCause, written = [] }) => (isCause ? written : [])),
  files: all.map((file) => {
    const { path } = file;
    if (isForeign(file)) return { path, owner: 'Other' };
    const note = sharing(file, all, hasTeams);
    return note === null
      ? { path, owner: 'Workload' }
      : { path, owner: 'Shared', note: note.slice(0, 256) };
  }),
});

/** A file is restored whole, so it is shared also if one commit changes it for the workload, and another for others. */
const withSharedAcross = (suspects: readonly Suspect[]): readonly Suspect[] => {
  const ofOthers = new Set(
    suspects.flatMap(({ files }) =>
      files.filter(({ owner }) => owner === 'Other').map(({ path }) => path),
    ),
  );
  const note = 'has a change for others in another commit of the release';
  return suspects.map((suspect) => ({
    ...suspect,
    files: suspect.files.map((file) =>
      file.owner === 'Workload' && ofOthers.has(file.path)
        ? { ...file, owner: 'Shared', note }
        : file,
    ),
  }));
};

type Inspections = Map<GitCommit, Inspected[]>;

const hasCause = (all: Inspections): boolean =>
  [...all.values()].flat().some(({ isCause }) => isCause);

/** Looks for a base or a chart that the release came from. */
const inspectOutside = async (reading: Reading, all: Inspections): Promise<void> => {
  const outside = [...all].flatMap(([commit, files]) =>
    files.filter(({ isInside }) => !isInside).map((file) => ({ commit, files, file })),
  );
  for (const { commit, files, file } of outside.slice(0, MAX_OUTSIDE)) {
    const found = await inspect(reading, commit, file.path);
    if (found.isCause) files[files.indexOf(file)] = found;
  }
};

/** Returns the suspects of a complete range, newest first; `null` if there are too many files to tell. */
export const readSuspects = async (
  repository: GitRepository,
  release: KnownRelease,
  { commits }: CommitRange,
  neighbourhood: Neighbourhood,
): Promise<readonly Suspect[] | null> => {
  const { changes, deploy } = release;
  const reading = { repository, release, subject: { ...neighbourhood, changes, deploy } };
  const paths = commits.flatMap(({ files }) => files ?? []);
  if (
    paths.filter((path) => isInPath(release, path) && !placed(reading, path).isElsewhere).length >
    MAX_RESTORED_FILES
  )
    return null;
  const all: Inspections = new Map();
  for (const commit of commits) {
    const files: Inspected[] = [];
    for (const path of commit.files ?? [])
      files.push(
        isInPath(release, path)
          ? await inspect(reading, commit, path)
          : { ...NOTHING, path, isInside: false },
      );
    all.set(commit, files);
  }
  if (!hasCause(all)) await inspectOutside(reading, all);
  const isFound = hasCause(all);
  if (!isFound && commits.some(({ files }) => files === null)) return null;
  const hasTeams = isShared([...neighbourhood.own.slice(-1), ...neighbourhood.others]);
  // A chart's version or a generated name changes the template without writing any of its values.
  const isSuspect = (file: Inspected): boolean =>
    file.isOwn || (!isFound && !isForeign(file) && (file.isCertain || !hasTeams));
  return withSharedAcross(
    [...all]
      .filter(([, files]) => files.some(isSuspect))
      .map(([commit, files]) => suspectOf(commit, files, hasTeams)),
  );
};
