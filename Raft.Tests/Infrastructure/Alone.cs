namespace Raft.Tests.Infrastructure;

/// <summary>Tests that change or read what the whole process shares. They run when no other does.</summary>
[CollectionDefinition(Name, DisableParallelization = true)]
public sealed class Alone
{
    public const string Name = "alone";
}
