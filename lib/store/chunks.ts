export { chunksOf } from '../chunks.ts';
