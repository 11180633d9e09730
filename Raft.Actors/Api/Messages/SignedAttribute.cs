namespace Raft.Messages;

/// <summary>Lets a message's long or int be negative on the network. Without it, a negative value is refused.</summary>
[AttributeUsage(AttributeTargets.Parameter | AttributeTargets.Property)]
internal sealed class SignedAttribute : Attribute;
