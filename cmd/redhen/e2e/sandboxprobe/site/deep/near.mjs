export const near = 2;
