namespace Raft.Tests.Infrastructure;

/// <summary>
/// The collection of tests that read or modify process-wide state, or force a garbage collection, and therefore do not run in
/// parallel with any others.
/// </summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class NonParallelTests
{
    public const string Name = "alone";
}
