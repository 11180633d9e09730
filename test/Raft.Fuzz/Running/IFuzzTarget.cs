namespace Raft.Fuzz.Running;

/// <summary>An attack surface of RaftAkka, and the invariants that must hold for any input to it.</summary>
internal interface IFuzzTarget
{
    /// <summary>The target's name on the command line.</summary>
    string Name { get; }

    /// <summary>The inputs that have reached new code; null if other threads run the target's code, and hide the cause.</summary>
    Corpus? Corpus => null;

    /// <summary>Generates one input from the random source and runs it.</summary>
    /// <exception cref="FuzzFindingException">The input violated an invariant; the message says which.</exception>
    Task TryAsync(Random random);

    /// <summary>Checks the cumulative effects of many inputs: state changes and memory usage.</summary>
    /// <exception cref="FuzzFindingException">The state has changed, or too much memory is in use.</exception>
    Task CheckAsync();
}
