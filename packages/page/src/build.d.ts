/** The bundle of worker.js, which build.js puts into each page's script. */
declare const WORKER_SCRIPT: string;
