/** The flags with which Node runs a TypeScript file. Where Node strips types itself, that takes half the time of tsx. */
export const TYPESCRIPT_FLAGS: readonly string[] = Reflect.get(process.features, 'typescript')
  ? []
  : ['--import', import.meta.resolve('tsx')];
