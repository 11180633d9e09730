namespace Raft.Tests.Architecture.Fixtures.Left;

/// <summary>The type that <see cref="Right.RightEnd"/> references.</summary>
internal sealed class Other;
