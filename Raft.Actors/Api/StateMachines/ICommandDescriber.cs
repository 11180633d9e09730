namespace Raft;

/// <summary>A state machine of the library whose commands are bytes, and that can describe them for an operator.</summary>
internal interface ICommandDescriber
{
    /// <summary>Returns the command's type and the keys that it names; null if the bytes are no command.</summary>
    string? Describe(ReadOnlyMemory<byte> command);
}
