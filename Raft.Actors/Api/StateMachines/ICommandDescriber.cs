namespace Raft;

/// <summary>A state machine of the library whose commands are bytes, and that can describe them for an operator.</summary>
internal interface ICommandDescriber
{
    /// <summary>Returns the command's type and the keys that it names; null to show the bytes themselves.</summary>
    string? Describe(ReadOnlyMemory<byte> command);

    /// <summary>Returns whether the library sends such commands by itself, rather than for a call of the application.</summary>
    bool IsBookkeeping(ReadOnlyMemory<byte> command) => false;
}
