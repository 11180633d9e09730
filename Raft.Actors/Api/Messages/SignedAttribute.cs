namespace Raft.Messages;

/// <summary>Lets a message's field be negative on the network. Other fields of type long or int are refused if they are.</summary>
[AttributeUsage(AttributeTargets.Parameter | AttributeTargets.Property)]
internal sealed class SignedAttribute : Attribute;
