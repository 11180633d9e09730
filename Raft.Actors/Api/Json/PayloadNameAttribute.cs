namespace Raft;

/// <summary>
/// Overrides the name under which a type is serialized in the log. When you rename or move a type, specify its old name, so
/// that existing entries remain readable and servers on the previous release can read new ones.
/// </summary>
/// <param name="name">The serialized name, such as <c>Bank.Deposit</c>: the namespace and type name, without spaces.</param>
/// <example>
/// <code>
/// [PayloadName("Bank.Deposit")]
/// public sealed record Payment(string Account, long Amount);
/// </code>
/// </example>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct | AttributeTargets.Enum, Inherited = false)]
public sealed class PayloadNameAttribute(string name) : Attribute
{
    /// <summary>The name under which the type is serialized.</summary>
    public string Name { get; } = name;
}
