namespace Raft;

/// <summary>
/// Declares that a type no longer has a property, and that its stored values may be discarded. Without this declaration, a
/// row keeps an unknown property, and a command in which one holds data is refused, because it may belong to a newer release.
/// </summary>
/// <param name="name">The property's name in JSON. It is case-sensitive, and must never be used for another property.</param>
/// <example>
/// A release that no longer stores an order's colour:
/// <code>
/// [RemovedProperty("Colour")]
/// public sealed record Order(string Id, long Amount);
/// </code>
/// </example>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Struct, AllowMultiple = true)]
public sealed class RemovedPropertyAttribute(string name) : Attribute
{
    /// <summary>The property's name in JSON.</summary>
    public string Name { get; } = name;
}
