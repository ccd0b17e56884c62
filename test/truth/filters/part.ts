import { join } from 'node:path';
import { installedOnce, runCommand } from '../command.ts';
import type { Part } from '../part.ts';

/** The filters of event sources beside Event Ruler, the library that AWS itself matches events with. */
export const part: Part = {
  name: 'filters',
  beside: 'Event Ruler 2.1.0',
  needs: [
    { name: 'JDK 17 or later', proof: ['javac', '--release', '17', '--version'] },
    { name: 'Maven', proof: ['mvn', '--version'] },
  ],
  async start(progress) {
    const pom = join(import.meta.dirname, 'pom.xml');
    const jars = await installedOnce('event-ruler', pom, async (into) => {
      progress('fetching Event Ruler, once');
      const copy = ['mvn', '-B', '-f', pom, 'dependency:copy-dependencies', `-DoutputDirectory=${into}`];
      // The run is too short for the optimizing compiler to pay off.
      const env = { MAVEN_OPTS: `${process.env.MAVEN_OPTS ?? ''} -XX:TieredStopAtLevel=1` };
      await runCommand({ command: copy, env }, progress);
    });
    return { env: { EVENT_RULER_JARS: jars }, stop: async () => undefined };
  },
};
