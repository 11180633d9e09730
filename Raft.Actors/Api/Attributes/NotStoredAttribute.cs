namespace Raft;

/// <summary>
/// Declares that a field or property, such as a cache, may be lost. It is neither stored nor compared, and has its initial value
/// whenever its object is read. <c>JsonIgnore</c> also serves to keep data out of HTTP, so a row's member that has it needs
/// either this attribute or <c>JsonInclude</c>.
/// </summary>
/// <remarks>Put it on the property, or on its field if you have declared one.</remarks>
/// <example>
/// A reference to the parent, which would be a cycle:
/// <code>
/// [NotStored] public Order? Order { get; set; }
/// </code>
/// </example>
[AttributeUsage(AttributeTargets.Property | AttributeTargets.Field)]
public sealed class NotStoredAttribute : Attribute;
